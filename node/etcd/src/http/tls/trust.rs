//! Decides which certificates are trusted, as Go does for etcd. rustls keeps only the name and the key of a trusted
//! certificate, so it would let one sign that has expired or is not that of an authority.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use der::asn1::{AnyRef, GeneralizedTime, UtcTime};
use der::{Decode, Reader, SliceReader, Tag, Tagged};
use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use tokio_rustls::rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore,
    SignatureScheme,
};

use super::provider;

/// The numbers of the extensions subjectAltName, basicConstraints and keyUsage.
const ALTERNATIVE_NAMES: &[u8] = b"\x55\x1d\x11";
const CONSTRAINTS: &[u8] = b"\x55\x1d\x13";
const USAGE: &[u8] = b"\x55\x1d\x0f";
/// The number of the attribute commonName.
const COMMON_NAME: &[u8] = b"\x55\x04\x03";

/// The tags of the alternative names dNSName and iPAddress.
const DNS_NAME: u32 = 2;
const IP_ADDRESS: u32 = 7;

/// The machines that a certificate names.
#[derive(Default, PartialEq, Eq, Debug)]
pub(crate) struct Hosts {
    pub addresses: Vec<IpAddr>,
    /// In lower case. One may start with `*.`.
    pub names: Vec<String>,
}

/// The certificates of a file. Each is accepted itself, and that of an authority also signs others.
#[derive(Debug)]
pub(super) struct Trust {
    certificates: Vec<Trusted>,
    names: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
}

#[derive(Debug)]
struct Trusted {
    der: CertificateDer<'static>,
    /// Since 1970.
    validity: [Duration; 2],
    may_sign: bool,
}

impl Trust {
    pub(super) fn new(certificates: Vec<CertificateDer<'static>>) -> Result<Trust, Error> {
        let mut all = RootCertStore::empty();
        certificates.iter().try_for_each(|it| all.add(it.clone()))?;
        let trusted = |der| Trusted::parse(der).ok_or(Error::from(CertificateError::BadEncoding));
        Ok(Trust {
            certificates: certificates.into_iter().map(trusted).collect::<Result<_, _>>()?,
            names: all.subjects(),
            algorithms: provider().signature_verification_algorithms,
        })
    }

    fn valid(&self, now: UnixTime) -> impl Iterator<Item = &Trusted> {
        let now = Duration::from_secs(now.as_secs());
        self.certificates.iter().filter(move |it| (it.validity[0]..=it.validity[1]).contains(&now))
    }

    fn has(&self, certificate: &CertificateDer<'_>, now: UnixTime) -> bool {
        self.valid(now).any(|it| it.der == *certificate)
    }

    fn authorities(&self, now: UnixTime) -> RootCertStore {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(
            self.valid(now).filter(|it| it.may_sign).map(|it| it.der.clone()),
        );
        roots
    }
}

impl Trusted {
    /// Source: RFC 5280, section 4.1.
    fn parse(der: CertificateDer<'static>) -> Option<Trusted> {
        let fields = signed_fields(&der)?;
        // Version 1 has no field for the version, and no extensions.
        let has_version = fields.first()?.tag().is_context_specific();
        let dates = elements(fields.get(3 + usize::from(has_version))?.value())?;
        let time = |date: &AnyRef<'_>| match date.tag() {
            Tag::UtcTime => date.decode_as::<UtcTime>().ok().map(|it| it.to_unix_duration()),
            _ => date.decode_as::<GeneralizedTime>().ok().map(|it| it.to_unix_duration()),
        };
        // The library has no dates before 1970.
        let validity = [time(dates.first()?).unwrap_or_default(), time(dates.get(1)?)?];
        let (mut is_authority, mut signs_certificates) = (!has_version, true);
        for extension in extensions(&fields).unwrap_or_default() {
            let parts = elements(extension.value())?;
            let value = || Some(AnyRef::from_der(parts.last()?.value()).ok()?.value());
            match parts.first()?.value() {
                CONSTRAINTS => {
                    let flag = elements(value()?)?.first().copied();
                    is_authority =
                        flag.is_some_and(|it| it.tag() == Tag::Boolean && it.value() != [0]);
                }
                USAGE => signs_certificates = value()?.get(1).is_some_and(|bits| bits & 0x04 != 0),
                _ => {}
            }
        }
        Some(Trusted { validity, may_sign: is_authority && signs_certificates, der })
    }
}

/// Returns the common name of the subject; as in Go, the last of several.
pub(super) fn common_name(der: &CertificateDer<'_>) -> Option<String> {
    let fields = signed_fields(der)?;
    let has_version = fields.first()?.tag().is_context_specific();
    let sets = elements(fields.get(4 + usize::from(has_version))?.value())?;
    let attributes = sets.iter().filter_map(|set| elements(set.value())).flatten();
    let mut names = attributes.filter_map(|attribute| match elements(attribute.value())?[..] {
        [kind, name] if kind.value() == COMMON_NAME => Some(name),
        _ => None,
    });
    String::from_utf8(names.next_back()?.value().into()).ok()
}

/// Returns the alternative names of the subject; `None` if the certificate is malformed.
pub(super) fn hosts(der: &CertificateDer<'_>) -> Option<Hosts> {
    let mut hosts = Hosts::default();
    for extension in extensions(&signed_fields(der)?).unwrap_or_default() {
        let parts = elements(extension.value())?;
        if parts.first()?.value() != ALTERNATIVE_NAMES {
            continue;
        }
        for name in elements(AnyRef::from_der(parts.last()?.value()).ok()?.value())? {
            let bytes = name.value();
            match name.tag().number().value() {
                DNS_NAME => hosts.names.push(str::from_utf8(bytes).ok()?.to_lowercase()),
                IP_ADDRESS => hosts.addresses.push(ip_address(bytes)?),
                _ => {}
            }
        }
    }
    Some(hosts)
}

fn ip_address(bytes: &[u8]) -> Option<IpAddr> {
    let ipv4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    ipv4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

/// The fields that the issuer has signed.
fn signed_fields(certificate: &[u8]) -> Option<Vec<AnyRef<'_>>> {
    elements(elements(AnyRef::from_der(certificate).ok()?.value())?.first()?.value())
}

fn extensions<'a>(fields: &[AnyRef<'a>]) -> Option<Vec<AnyRef<'a>>> {
    let has_version = fields.first()?.tag().is_context_specific();
    let field = fields.last().filter(|last| has_version && last.tag().is_context_specific())?;
    elements(AnyRef::from_der(field.value()).ok()?.value())
}

fn elements(bytes: &[u8]) -> Option<Vec<AnyRef<'_>>> {
    let (mut reader, mut elements) = (SliceReader::new(bytes).ok()?, Vec::new());
    while !reader.is_finished() {
        elements.push(AnyRef::decode(&mut reader).ok()?);
    }
    Some(elements)
}

/// Adds the methods that verify the signature of a handshake, which both kinds of verifier have.
macro_rules! with_signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            verify_tls12_signature(message, certificate, signature, &self.algorithms)
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            verify_tls13_signature(message, certificate, signature, &self.algorithms)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            self.algorithms.supported_schemes()
        }
    };
}

impl ClientCertVerifier for Trust {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.names
    }

    fn verify_client_cert(
        &self,
        client: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if self.has(client, now) {
            return Ok(ClientCertVerified::assertion());
        }
        let builder = WebPkiClientVerifier::builder_with_provider(
            Arc::new(self.authorities(now)),
            provider(),
        );
        // It fails only without any authority.
        let verifier = builder.build().map_err(|_| CertificateError::UnknownIssuer)?;
        verifier.verify_client_cert(client, chain, now)
    }

    with_signatures!();
}

impl ServerCertVerifier for Trust {
    fn verify_server_cert(
        &self,
        server: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(server)?;
        if !self.has(server, now) {
            let authorities = self.authorities(now);
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &authorities,
                chain,
                now,
                self.algorithms.all,
            )?;
        }
        verify_server_name(&parsed, name).map(|()| ServerCertVerified::assertion())
    }

    with_signatures!();
}

/// Accepts any server that has the key of its certificate.
#[derive(Debug)]
pub(super) struct Unverified {
    algorithms: WebPkiSupportedAlgorithms,
}

impl Unverified {
    pub(super) fn new() -> Unverified {
        Unverified { algorithms: provider().signature_verification_algorithms }
    }
}

impl ServerCertVerifier for Unverified {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    with_signatures!();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mutation::check_damaged;

    fn certificate() -> CertificateDer<'static> {
        let names = ["A.example", "*.b.example", "10.0.0.1", "::1"].map(String::from);
        rcgen::generate_simple_self_signed(names).unwrap().cert.into()
    }

    #[test]
    fn hosts_are_the_alternative_names() {
        let addresses = vec!["10.0.0.1".parse().unwrap(), "::1".parse().unwrap()];
        let names = vec!["a.example".into(), "*.b.example".into()];
        assert_eq!(hosts(&certificate()), Some(Hosts { addresses, names }));
    }

    #[test]
    #[ignore = "slow"]
    fn damaged_certificate_never_panics_and_yields_only_names_that_it_holds() {
        let mut readable = 0;
        check_damaged(&[&certificate()], 20_000, |bytes| {
            let text = String::from_utf8_lossy(bytes).to_lowercase();
            let der = CertificateDer::from(bytes.to_vec());
            let names = hosts(&der).unwrap_or_default().names.into_iter().chain(common_name(&der));
            for name in names.filter(|name| name.is_ascii()) {
                assert!(text.contains(&name.to_lowercase()), "{name} in {der:?}");
            }
            readable += usize::from(Trusted::parse(der).is_some());
        });
        assert!((2_000..18_000).contains(&readable), "{readable}");
    }
}
