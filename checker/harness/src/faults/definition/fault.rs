//! One fault, and its stored form: `"restart-all"`, `{"kill": "leader"}`, or
//! `{"time": {"target": "one", "offset_ms": 500}}`.
//!
//! A fault is a value: a kind, an aim and typed parameters. JSON exists only where a fault is read or written. A
//! fault knows neither its time nor its nodes; its [`Injection`] has the state while it lasts.

use std::fmt::{self, Display};

use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::aim::{Aim, Shape, Target};
use super::injection::{Blocks, Clock, Injection, Traits};
use super::kind::{Aims, Kind};
use super::kinds::{ALL, bandwidth, late, own};
use super::parameters::{Fields, Parameters};
use super::request::FaultRequest;
use crate::proxy::Link;

/// A fault of the cluster. Invariant: it has the parameters that its kind reads for its variant.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(into = "Json", try_from = "Json")]
pub struct Fault {
    kind: Kind,
    pub(crate) variant: Variant,
    /// `None` if the variant has a fixed target.
    pub(crate) aim: Option<Aim>,
    pub(super) parameters: Parameters,
    /// The stored fields, if a file omits defaults or has unknown fields. They are only written back.
    spelling: Option<Fields>,
}

/// One of the `variants` of a kind.
type Variant = &'static str;

/// Nodes and links that a fault blocks.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Blocked {
    /// Nodes that do not count towards a quorum.
    pub nodes: Vec<NodeId>,
    /// Links that are cut.
    pub links: Vec<Link>,
}

impl Fault {
    /// The plain fault of a kind, without an aim and without parameters.
    pub(crate) fn new(kind: Kind) -> Fault {
        let variant = kind.0.variants()[0];
        Fault { kind, variant, aim: None, parameters: Parameters::None, spelling: None }
    }

    pub(crate) fn named(self, variant: &'static str) -> Fault {
        Fault { variant, ..self }
    }

    pub(crate) fn at(self, aim: impl Into<Aim>) -> Fault {
        Fault { aim: Some(aim.into()), ..self }
    }

    pub(super) fn with(self, parameters: Parameters) -> Fault {
        Fault { parameters, spelling: None, ..self }
    }

    /// Returns this fault with an aim of its kind. A variant that cannot have it becomes the plain
    /// fault.
    pub(crate) fn aimed(self, aim: Aim) -> Fault {
        let Traits { fixed_target, is_only_for_leader, .. } = self.traits();
        let is_lost =
            fixed_target.is_some() || is_only_for_leader && aim != Aim::Nodes(Target::Leader);
        Fault { aim: Some(aim), ..if is_lost { Fault::new(self.kind) } else { self } }
    }

    /// Returns the implementation of this fault, which has not started.
    pub(crate) fn injection(&self) -> Box<dyn Injection> {
        match self.parameters.clone() {
            Parameters::None => (self.kind.build)(self),
            Parameters::Links(links) => Box::new(links),
            Parameters::Late(selection) => late::injection(self.variant, selection),
            Parameters::Bandwidth(bottleneck) => bandwidth::injection(bottleneck),
            Parameters::Rate(rate) => Box::new(rate),
            Parameters::TimeOfDay(time) => Box::new(time),
            Parameters::Disk(disk) => Box::new(disk),
            Parameters::Cpu(cpu) => Box::new(cpu),
        }
    }

    pub(crate) fn traits(&self) -> Traits {
        self.injection().traits()
    }

    /// The nodes that the fault affects.
    pub(crate) fn target(&self) -> Target {
        match self.aim {
            Some(Aim::Nodes(target)) => target,
            // Their names select the nodes.
            Some(Aim::Named(_)) => Target::One,
            _ => self.traits().fixed_target.unwrap_or(Target::All),
        }
    }

    /// The kind of this fault.
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// The nodes or links at which the fault is aimed; `None` if it cannot be aimed.
    pub fn aim(&self) -> Option<Aim> {
        self.aim
    }

    /// Whether the fault is aimed at a role.
    pub fn names_role(&self) -> bool {
        self.aim.is_some_and(Aim::is_role)
    }

    /// Whether the fault depends on the current leader.
    pub fn wants_leader(&self) -> bool {
        match self.aim {
            Some(Aim::Links(shape)) => shape.wants_leader(),
            Some(Aim::Named(named)) => named.needs_leader(),
            _ => self.target() == Target::Leader,
        }
    }

    /// Returns the same fault, but aimed at a random node if it is aimed at the leader.
    pub fn without_leader(self) -> Fault {
        let aim = self.aim.map(|aim| match aim {
            Aim::Nodes(Target::Leader) => Aim::Nodes(Target::One),
            Aim::Links(Shape::Leader) => Aim::Links(Shape::One),
            aim => aim,
        });
        Fault { aim, ..self }
    }

    /// Returns the fault that makes up for this one if that had no effect.
    pub fn repetition(&self) -> Fault {
        (self.kind.repeat)(self.clone())
    }

    /// Whether the cut links describe the fault better than its nodes do.
    pub fn isolates(&self) -> bool {
        self.traits().isolates
    }

    /// Whether every system must accept writes during the fault, in the usual time.
    pub fn is_mild(&self) -> bool {
        let traits = self.traits();
        traits.blocks == Blocks::Nothing && !traits.is_severe && traits.bottleneck.is_none()
    }

    /// Whether the fault is stronger than those that a system claims to survive.
    pub fn is_severe(&self) -> bool {
        self.traits().is_severe
    }

    /// The most that it adds to a message or a sync, unless every client allows for that.
    pub fn latency_ms(&self) -> u64 {
        if self.is_mild() { 0 } else { self.traits().latency_ms }
    }

    /// Whether its aim names links, and not nodes.
    pub fn has_sides(&self) -> bool {
        matches!(self.aim, Some(Aim::Named(named)) if named.has_sides())
    }

    /// Whether one of its sides is `clients`.
    pub fn has_clients(&self) -> bool {
        matches!(self.aim, Some(Aim::Named(named)) if named.has_clients())
    }

    /// Its kind and its aim.
    pub fn request(&self) -> FaultRequest {
        FaultRequest { kind: self.kind, aim: self.aim }
    }

    /// Its description without the parameters.
    pub fn name(&self) -> String {
        let aim = self.aim.map(|aim| format!(" {aim}")).unwrap_or_default();
        format!("{}{aim}{}", self.kind, self.injection().detail())
    }

    /// What its number of effects counts, in the plural.
    pub fn affected_units(&self) -> &'static [&'static str] {
        self.injection().units()
    }

    /// The clock that the fault sets, if any.
    pub fn clock(&self) -> Option<Clock> {
        self.traits().clock
    }

    /// Fails with the reason if a parameter is out of range.
    pub fn check(&self) -> Result<(), String> {
        self.injection().check()
    }

    /// Returns what the fault blocks of the nodes and links with which it started.
    pub fn blocks(&self, nodes: Vec<NodeId>, links: Vec<Link>) -> Blocked {
        match self.traits().blocks {
            Blocks::Nothing => Blocked::default(),
            Blocks::Links => Blocked { nodes: Vec::new(), links },
            Blocks::NodesAndLinks => Blocked { nodes, links },
        }
    }

    /// Of the nodes with which the fault started, those that it takes down or isolates. Empty unless
    /// it is aimed at a minority, or at named nodes.
    pub fn blocked_minority<'a>(&self, nodes: &'a [NodeId]) -> &'a [NodeId] {
        if self.traits().blocks == Blocks::Nothing || nodes.is_empty() {
            return &[];
        }
        match self.aim {
            Some(Aim::Nodes(Target::Leader | Target::One | Target::Minority) | Aim::Named(_)) => {
                nodes
            }
            Some(Aim::Links(Shape::Leader | Shape::One)) => &nodes[..1],
            Some(Aim::Links(Shape::Minority)) => &nodes[..Target::Minority.of(nodes.len())],
            _ => &[],
        }
    }

    /// Reads the `body` of a stored fault as one of `kind`.
    fn read(kind: Kind, variant: &'static str, body: &Json) -> Result<Fault, String> {
        let mut fields = body.as_object().cloned().unwrap_or_default();
        fields.remove("name");
        let aim = fields.remove("target").unwrap_or_else(|| body.clone());
        let named = aim.as_str().and_then(|text| FaultRequest::aimed(kind, text).ok()?.aim);
        let aim = match kind.aims {
            _ if named.is_some() => Ok(named),
            Aims::Links => Option::deserialize(aim).map(|aim| aim.map(Aim::Links)),
            _ => Option::deserialize(aim).map(|aim| aim.map(Aim::Nodes)),
        };
        let aim = aim.map_err(|error| format!("the target of {variant}: {error}"))?;

        let mut fault = Fault { variant, aim, ..Fault::new(kind) };
        fault.parameters = (kind.read)(&fault, &fields)?;
        fault.spelling = (fields != fault.parameters.fields()).then_some(fields);
        match (fault.traits().fixed_target, aim) {
            (None, None) => Err(format!("{variant} needs a target")),
            (Some(_), Some(_)) => Err(format!("{variant} cannot have a target")),
            _ => Ok(fault),
        }
    }
}

impl From<Fault> for Json {
    fn from(Fault { kind, variant, aim, parameters, spelling }: Fault) -> Json {
        let mut fields = spelling.unwrap_or_else(|| parameters.fields());
        if variant == own::VARIANT {
            fields.insert(String::from("name"), kind.name.into());
        }
        let Some(aim) = aim.map(Aim::stored) else { return variant.into() };
        if fields.is_empty() {
            return json!({ variant: aim });
        }
        fields.insert(String::from("target"), aim.into());
        json!({ variant: fields })
    }
}

impl TryFrom<Json> for Fault {
    type Error = String;

    /// Several kinds may share the name of a variant. Then the parameters decide.
    fn try_from(stored: Json) -> Result<Fault, String> {
        let only_field = stored.as_object().filter(|fields| fields.len() == 1);
        let field = only_field.and_then(|fields| fields.iter().next());
        let (name, body) = field.map_or((stored.as_str(), &Json::Null), |it| (Some(it.0), it.1));
        let own = body["name"].as_str().and_then(|name| own::kind(name).ok());
        let tries = ALL.iter().chain(&own).filter_map(|kind| {
            let variant = kind.0.variants().iter().find(|variant| Some(**variant) == name)?;
            Some(Fault::read(*kind, variant, body))
        });
        let unknown = || Err(format!("unknown fault {stored}; a newer version may know it"));
        tries.min_by_key(Result::is_err).unwrap_or_else(unknown)
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())?;
        self.injection().strength().map_or(Ok(()), |strength| write!(f, ": {strength}"))
    }
}
