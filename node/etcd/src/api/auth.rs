//! The calls for users and roles. Each change is one edit of the registry.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use quorate_core::kv::mvcc::Span;
use tonic::Code;

use super::Client;
use crate::error::{Error, Result};
use crate::front::State;
use crate::proto::permission::Type;
use crate::proto::{
    AuthName, AuthRole, AuthRoleGetResponse, AuthRoleGrantPermissionRequest,
    AuthRoleRevokePermissionRequest, AuthRolesResponse, AuthStatusResponse, AuthUserAddRequest,
    AuthUserChangePasswordRequest, AuthUserGrantRoleRequest, AuthUserListResponse,
    AuthUserRevokeRoleRequest, AuthenticateRequest, AuthenticateResponse, Empty, HeaderResponse,
    ResponseHeader, Role, User,
};
use crate::users::tokens::Tokens;
use crate::users::{
    Edit, ROLE, ROOT, Rights, TOKEN_KEY, USER, Users, item, passwords, set_enabled, set_role,
    set_user,
};

const FAILED: Error =
    Error::Of(Code::InvalidArgument, "authentication failed, invalid user ID or password");
const NO_PASSWORD: Error =
    Error::Unknown("auth: authentication failed, password was given for no password user");
const UNKNOWN_ROLE: Error = Error::unmet("role name not found");
const INVALID: Error = Error::Of(Code::InvalidArgument, "invalid auth management");

pub(crate) async fn enable(client: Client, _: Empty) -> Result<HeaderResponse> {
    edit(&client, |users| match users.user(ROOT) {
        _ if users.are_enabled() => Ok(Vec::new()),
        None => Err(Error::unmet("root user does not exist")),
        Some(root) if root.has_role(ROOT) => Ok(vec![set_enabled(true)]),
        Some(_) => Err(Error::unmet("root user does not have root role")),
    })
    .await
}

pub(crate) async fn disable(client: Client, _: Empty) -> Result<HeaderResponse> {
    let edits = [set_enabled(false), (TOKEN_KEY.into(), None)];
    change(&client, |users| Ok(if users.are_enabled() { edits.to_vec() } else { Vec::new() })).await
}

pub(crate) async fn status(client: Client, _: Empty) -> Result<AuthStatusResponse> {
    let (header, (enabled, auth_revision)) =
        read(&client, |_| false, |users| Ok((users.are_enabled(), users.revision()))).await?;
    Ok(AuthStatusResponse { header, enabled, auth_revision })
}

pub(crate) async fn authenticate(
    client: Client,
    request: AuthenticateRequest,
) -> Result<AuthenticateResponse> {
    let front = &client.front;
    let user = match front.confirmed().await?.enabled_users() {
        Some(users) => users.user(&request.name).ok_or(FAILED)?,
        None => return Err(Error::NO_AUTHENTICATION),
    };
    if !user.has_password() {
        return Err(NO_PASSWORD);
    } else if !passwords::verify(request.password, user.password.clone()).await? {
        return Err(FAILED);
    }
    let draw_key = |state: &State| {
        let mut key = vec![0; 32];
        getrandom::fill(&mut key)
            .map_err(|_| Error::Unknown("the system has no random numbers"))?;
        let has_key =
            state.enabled_users().ok_or(Error::NO_AUTHENTICATION)?.0.get(TOKEN_KEY).is_some();
        Ok(Vec::from_iter((!has_key).then_some((TOKEN_KEY.into(), Some(key)))))
    };
    let state = front.register(draw_key).await?;
    let token = Tokens::issue(Users(state.view().registry()), &user).ok_or(Error::TimedOut)?;
    Ok(AuthenticateResponse { header: front.header(&state, state.revision()), token })
}

pub(crate) async fn add_user(
    client: Client,
    request: AuthUserAddRequest,
) -> Result<HeaderResponse> {
    let (name, options) = (request.name.clone().into(), Some(request.options.unwrap_or_default()));
    let mut user = User { name, options, ..User::default() };
    if user.has_password() {
        user.password = hash(&client, request.password).await?;
    }
    change(&client, |users| match users.user(&request.name) {
        _ if request.name.is_empty() => Err(Error::NO_USER),
        Some(_) => Err(Error::unmet("user name already exists")),
        None => Ok(vec![set_user(&user)]),
    })
    .await
}

pub(crate) async fn get_user(
    client: Client,
    AuthName { name }: AuthName,
) -> Result<AuthRolesResponse> {
    let roles = |users: Users<'_>| Ok(user(users, &name)?.roles);
    let (header, roles) = read(&client, |own| own.name == name, roles).await?;
    Ok(AuthRolesResponse { header, roles })
}

pub(crate) async fn list_users(client: Client, _: Empty) -> Result<AuthUserListResponse> {
    let (header, users) = read(&client, |_| false, |users| Ok(users.names(USER))).await?;
    Ok(AuthUserListResponse { header, users })
}

pub(crate) async fn delete_user(
    client: Client,
    AuthName { name }: AuthName,
) -> Result<HeaderResponse> {
    change(&client, |users| match users.are_enabled() && name == ROOT {
        true => Err(INVALID),
        false => user(users, &name).map(|_| vec![(item(USER, &name), None)]),
    })
    .await
}

pub(crate) async fn change_password(
    client: Client,
    request: AuthUserChangePasswordRequest,
) -> Result<HeaderResponse> {
    let hashed = match request.password.is_empty() {
        true => BASE64.decode(&request.hashed_password).map(Into::into).map_err(|_| NO_PASSWORD),
        false => Ok(hash(&client, request.password).await?),
    };
    change(&client, |users| {
        let user = user(users, &request.name)?;
        let password = if user.has_password() { hashed.clone()? } else { Default::default() };
        Ok(vec![set_user(&User { password, ..user })])
    })
    .await
}

pub(crate) async fn grant_role(
    client: Client,
    request: AuthUserGrantRoleRequest,
) -> Result<HeaderResponse> {
    change(&client, |users| {
        let mut user = user(users, &request.user)?;
        if request.role != ROOT {
            role(users, &request.role)?;
        }
        let Err(at) = user.roles.binary_search(&request.role) else { return Ok(Vec::new()) };
        user.roles.insert(at, request.role.clone());
        Ok(vec![set_user(&user)])
    })
    .await
}

pub(crate) async fn revoke_role(
    client: Client,
    request: AuthUserRevokeRoleRequest,
) -> Result<HeaderResponse> {
    change(&client, |users| {
        if users.are_enabled() && request.name == ROOT && request.role == ROOT {
            return Err(INVALID);
        }
        let edit = without_role(user(users, &request.name)?, &request.role);
        Ok(vec![edit.ok_or(Error::unmet("role is not granted to the user"))?])
    })
    .await
}

pub(crate) async fn add_role(
    client: Client,
    AuthName { name }: AuthName,
) -> Result<HeaderResponse> {
    change(&client, |users| match users.role(&name) {
        _ if name.is_empty() => Err(Error::Of(Code::InvalidArgument, "role name is empty")),
        Some(_) => Err(Error::unmet("role name already exists")),
        None => Ok(vec![set_role(&Role { name: name.clone().into(), ..Role::default() })]),
    })
    .await
}

pub(crate) async fn get_role(client: Client, request: AuthRole) -> Result<AuthRoleGetResponse> {
    let permissions = |users: Users<'_>| Ok(role(users, &request.role)?.key_permission);
    let (header, mut perm) = read(&client, |own| own.has_role(&request.role), permissions).await?;
    // etcd stores any number, which grants nothing.
    perm.retain(|it| Type::try_from(it.perm_type).is_ok());
    Ok(AuthRoleGetResponse { header, perm })
}

pub(crate) async fn list_roles(client: Client, _: Empty) -> Result<AuthRolesResponse> {
    let (header, roles) = read(&client, |_| false, |users| Ok(users.names(ROLE))).await?;
    Ok(AuthRolesResponse { header, roles })
}

pub(crate) async fn delete_role(
    client: Client,
    AuthRole { role: name }: AuthRole,
) -> Result<HeaderResponse> {
    change(&client, |users| {
        if users.are_enabled() && name == ROOT {
            return Err(INVALID);
        }
        role(users, &name)?;
        let all = users.names(USER).into_iter().filter_map(|user| users.user(&user));
        let edits = all.filter_map(|user| without_role(user, &name));
        Ok(edits.chain([(item(ROLE, &name), None)]).collect())
    })
    .await
}

pub(crate) async fn grant_permission(
    client: Client,
    request: AuthRoleGrantPermissionRequest,
) -> Result<HeaderResponse> {
    change(&client, |users| {
        let new = request
            .perm
            .as_ref()
            .ok_or(Error::Of(Code::InvalidArgument, "permission not given"))?;
        let has_keys =
            !new.key.is_empty() && Span { key: &new.key, end: &new.range_end }.contains(&new.key);
        if !has_keys || Type::try_from(new.perm_type).is_err() {
            return Err(INVALID);
        }
        let mut role = role(users, &request.name)?;
        let all = &mut role.key_permission;
        let is_same = |old: &crate::proto::Permission| {
            (&old.key, &old.range_end) == (&new.key, &new.range_end)
        };
        match all.iter().any(is_same) {
            true => all
                .iter_mut()
                .filter(|old| is_same(old))
                .for_each(|old| old.perm_type = new.perm_type),
            false => all.insert(all.partition_point(|old| old.key <= new.key), new.clone()),
        }
        Ok(vec![set_role(&role)])
    })
    .await
}

pub(crate) async fn revoke_permission(
    client: Client,
    request: AuthRoleRevokePermissionRequest,
) -> Result<HeaderResponse> {
    change(&client, |users| {
        let mut role = role(users, &request.role)?;
        let count = role.key_permission.len();
        role.key_permission.retain(|it| it.key != request.key || it.range_end != request.range_end);
        match role.key_permission.len() < count {
            true => Ok(vec![set_role(&role)]),
            false => Err(Error::unmet("permission is not granted to the role")),
        }
    })
    .await
}

fn user(users: Users<'_>, name: &str) -> Result<User> {
    users.user(name).ok_or(Error::UNKNOWN_USER)
}

fn role(users: Users<'_>, name: &str) -> Result<Role> {
    users.role(name).ok_or(UNKNOWN_ROLE)
}

/// None if the user lacks the role.
fn without_role(mut user: User, role: &str) -> Option<Edit> {
    user.roles.remove(user.roles.iter().position(|own| own == role)?);
    Some(set_user(&user))
}

/// Only a client that may set a password gets the time for its hash.
async fn hash(client: &Client, password: String) -> Result<bytes::Bytes> {
    drop(client.as_root().await?);
    passwords::hash(password, client.front.limits.bcrypt_cost).await
}

/// Reads the users, for a client that has all rights, or whose user `is_own` accepts.
async fn read<T>(
    client: &Client,
    is_own: impl Fn(&User) -> bool,
    read: impl FnOnce(Users<'_>) -> Result<T>,
) -> Result<(Option<ResponseHeader>, T)> {
    let may = |it: &Rights<'_>| if it.user().is_some_and(&is_own) { Ok(()) } else { it.root() };
    let state = client.confirmed(may).await?;
    Ok((client.front.header(&state, state.revision()), read(Users(state.view().registry()))?))
}

/// As [`edit`], and counts the change if there is one.
async fn change(
    client: &Client,
    edits: impl Fn(Users<'_>) -> Result<Vec<Edit>>,
) -> Result<HeaderResponse> {
    edit(client, |users| {
        let mut edits = edits(users)?;
        edits.extend((!edits.is_empty()).then(|| users.next_revision()));
        Ok(edits)
    })
    .await
}

async fn edit(
    client: &Client,
    edits: impl Fn(Users<'_>) -> Result<Vec<Edit>>,
) -> Result<HeaderResponse> {
    let edits = |state: &State| {
        client.rights(state)?.root()?;
        edits(Users(state.view().registry()))
    };
    let state = client.front.register(edits).await?;
    Ok(HeaderResponse { header: client.front.header(&state, state.revision()) })
}
