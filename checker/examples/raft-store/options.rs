//! The command line.

use std::net::IpAddr;

use clap::builder::BoolishValueParser;
use clap::error::ErrorKind;
use clap::{ArgAction, CommandFactory, Parser, ValueEnum};

use crate::bugs::Bug;

/// A node of a Raft store of registers and sets, in the current directory.
#[derive(Parser)]
#[command(name = "raft-store")]
pub(crate) struct Options {
    /// The position of this node among the addresses, from 1
    #[arg(required_unless_present = "list_bugs")]
    number: Option<usize>,
    /// The IP addresses of all nodes, separated by commas
    #[arg(required_unless_present = "list_bugs", value_delimiter = ',')]
    pub addresses: Vec<IpAddr>,
    /// The bug to switch on
    #[arg(long, default_value = "none", hide_possible_values = true)]
    pub bug: Bug,
    /// How peers talk to each other
    #[arg(long, default_value = "udp")]
    pub transport: TransportKind,
    /// Log "planted: BUG" whenever the bug makes a difference
    #[arg(long, default_value = "no", value_name = "yes|no", hide_possible_values = true)]
    #[arg(action = ArgAction::Set, value_parser = BoolishValueParser::new())]
    pub tell: bool,
    /// Print the name of each bug, and exit
    #[arg(long)]
    pub list_bugs: bool,
}

impl Options {
    /// Returns the position of this node in `addresses`, from 0. Ends the process if it has none.
    pub(crate) fn position(&self) -> usize {
        let nodes = self.addresses.len();
        match self.number {
            Some(number) if (1..=nodes).contains(&number) => number - 1,
            _ => {
                let message = format!("NUMBER must be between 1 and {nodes}");
                Options::command().error(ErrorKind::ValueValidation, message).exit()
            }
        }
    }
}

#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum TransportKind {
    /// One datagram for each message
    Udp,
    /// One connection from each node to each other node
    Tcp,
}
