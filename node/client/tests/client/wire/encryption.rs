//! The encryption: what it hides, what it refuses, and its bytes.

use std::collections::BTreeSet;

use super::*;

const KEY: &[u8] = b"the password of the database";

/// A request for `KEY`, made from the documentation of the format with Python's `cryptography` and `blake3`.
const SAMPLE: &str = "\
    51525404020100000100887766554433221105000000000000000900300000000000000000000000000000000000\
    0102030405060708090a0b0c072ba06605605025db205b582cbca0bc38c8fec80c16b1106a84d98fd173b5292361\
    52f01ff507eb958d412afb7a9aca72f1971a1f9bc96aea2d4186817af5467e5fd9cb59f91b2247eeb8cac44bff26\
    058935580e934702fb914226";

fn read(packer: &mut Packer, key: &[u8]) -> Vec<Vec<u8>> {
    let request = Request { client: 7, number: 1, group: GROUP, body: RequestBody::Read(key) };
    packer.request(&request);
    sealed(packer)
}

fn keyring_with(secrets: &[&[u8]]) -> Keyring {
    Keyring::new(secrets.iter().copied(), CLUSTER, N1)
}

/// Returns the key that a datagram requests, and the position of its secret.
fn requested(keyring: &mut Keyring, datagrams: &[Vec<u8>]) -> Result<(Vec<u8>, usize), Dropped> {
    let mut frames = Vec::new();
    let (packet, secret) = keyring.open(&datagrams[0], &mut frames)?;
    let request = packet.frames().next().expect("a frame").request()?;
    let RequestBody::Read(key) = request.body else { panic!("{request:?}") };
    Ok((key.to_vec(), secret))
}

#[test]
fn sample_is_read() {
    let byte = |at| u8::from_str_radix(&SAMPLE[at..at + 2], 16).expect("hexadecimal");
    let datagram: Vec<u8> = (0..SAMPLE.len()).step_by(2).map(byte).collect();
    assert_eq!(requested(&mut keyring_with(&[SECRET]), &[datagram]), Ok((KEY.to_vec(), 0)));
}

#[test]
fn segments_hide_their_contents_and_arrive_across_a_change_of_the_key() {
    let sent = [Any::Request(AnyRequest::Read(KEY.repeat(200)))];
    let (datagrams, arrived) = transfer(&sent, PacketKind::Request, DATAGRAM_BYTES, (1 << 20) - 2);
    assert!(datagrams.len() > 4 && datagrams.iter().all(|it| it.len() <= DATAGRAM_BYTES));
    assert!(!datagrams.concat().windows(8).any(|part| *part == KEY[..8]));
    assert_eq!(arrived, sent);
}

#[test]
fn every_change_and_every_cut_is_refused() {
    let datagram = read(&mut packer(PacketKind::Request, DATAGRAM_BYTES), KEY).remove(0);
    let mut keyring = keyring_with(&[SECRET]);
    for bit in 0..8 * datagram.len() {
        let mut changed = datagram.clone();
        changed[bit / 8] ^= 1 << (bit % 8);
        assert!(keyring.open(&changed, &mut Vec::new()).is_err(), "bit {bit}");
        assert!(keyring.open(&datagram[..bit / 8], &mut Vec::new()).is_err(), "{} bytes", bit / 8);
        assert!(keyring.open(&datagram, &mut Vec::new()).is_ok(), "after bit {bit}");
    }
}

#[test]
fn copies_of_a_running_sender_use_different_nonces() {
    let mut original = packer(PacketKind::Request, DATAGRAM_BYTES);
    read(&mut original, KEY);
    let datagrams = (0..100).flat_map(|_| {
        let mut copy = original.clone();
        (0..3).for_each(|_| Any::Request(AnyRequest::Read(KEY.repeat(30))).pack(&mut copy));
        sealed(&mut copy)
    });
    let nonces: Vec<Vec<u8>> = datagrams.map(|datagram| datagram[46..58].to_vec()).collect();
    assert_eq!(nonces.iter().collect::<BTreeSet<_>>().len(), nonces.len());
    assert!(nonces.len() >= 300);
}

#[test]
fn either_secret_is_accepted_until_it_is_removed() {
    let other = Keys::new(&client_secret(b"other"), CLUSTER, CLIENT, [N1]);
    let (mut keyring, mut packer) =
        (keyring_with(&[SECRET, b"other"]), packer(PacketKind::Request, DATAGRAM_BYTES));
    let first = read(&mut packer, KEY);
    packer.set_keys(&other);
    let second = read(&mut packer, KEY);
    for (datagrams, secret) in [(&first, 0), (&second, 1), (&first, 0)] {
        assert_eq!(requested(&mut keyring, datagrams), Ok((KEY.to_vec(), secret)));
    }
    keyring.replace([&b"other"[..]]);
    assert_eq!(requested(&mut keyring, &first), Err(Dropped::Tag));
    assert_eq!(requested(&mut keyring, &second), Ok((KEY.to_vec(), 0)));
}
