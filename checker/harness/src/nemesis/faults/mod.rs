//! The faults. Each file draws its faults, and implements [`Injection`] for them.

pub mod clock;
pub mod cpu;
pub mod disk;
pub mod kill;
pub mod links;
pub mod member;
pub mod partition;
pub mod pause;
pub mod voters;

use super::active::{Links, Others, Scene, cut, cut_off, for_all, reached};
use super::draw::{Bag, Options, Supply, aimed, few, in_turn};
use super::injection::{Blocks, Hold, Injection};
use super::plan::{Fault, Kind, Shape, Target};
