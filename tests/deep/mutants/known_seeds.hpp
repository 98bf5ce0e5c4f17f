/// \file
/// Where each mutant was found first: there looking begins, so that a run that finds all of them is short. What is not
/// found there any more (the simulator has changed) is looked for from seed 1 on.
#pragma once

#include "messages/mutant.hpp"

#include <array>
#include <cstdint>

namespace troupe {

struct known_seed {
  mutant what = mutant::none;
  std::uint64_t seed = 1;
};

inline constexpr std::array known_seeds{
    known_seed{mutant::E4, 2},   known_seed{mutant::E5, 18},      known_seed{mutant::E8, 94},
    known_seed{mutant::E13, 6},  known_seed{mutant::E14, 1},      known_seed{mutant::R1, 4},
    known_seed{mutant::R3, 32},  known_seed{mutant::R5, 5},       known_seed{mutant::R6, 9},
    known_seed{mutant::R8, 7},   known_seed{mutant::R12, 1},      known_seed{mutant::R14, 1},
    known_seed{mutant::P3, 15},  known_seed{mutant::P4, 16},      known_seed{mutant::P6, 4},
    known_seed{mutant::P12, 2},  known_seed{mutant::S4, 4},       known_seed{mutant::M2, 28},
    known_seed{mutant::M3, 2},   known_seed{mutant::M7, 31},      known_seed{mutant::M11, 6},
    known_seed{mutant::Q1, 7},   known_seed{mutant::Q2, 1},       known_seed{mutant::Q3, 7},
    known_seed{mutant::Q5, 3},   known_seed{mutant::Q10, 14},      known_seed{mutant::C2, 14},
    known_seed{mutant::C3, 2},   known_seed{mutant::C3_open, 16}, known_seed{mutant::C5, 16},
    known_seed{mutant::C6, 2},   known_seed{mutant::C8, 23},      known_seed{mutant::L1, 10},
    known_seed{mutant::O2, 2},   known_seed{mutant::O3, 12},      known_seed{mutant::O3_again, 2},
    known_seed{mutant::Z5, 4},   known_seed{mutant::D1, 4},       known_seed{mutant::D2, 15},
    known_seed{mutant::D4, 25},  known_seed{mutant::D5, 18},      known_seed{mutant::D6, 142},
    known_seed{mutant::D7, 2},   known_seed{mutant::D8, 2},       known_seed{mutant::D9, 4},
    known_seed{mutant::D13, 7},  known_seed{mutant::D14, 6},      known_seed{mutant::T1, 2},
    known_seed{mutant::T2, 34},  known_seed{mutant::F1, 20},      known_seed{mutant::F2, 6},
    known_seed{mutant::F3, 31},  known_seed{mutant::G3, 6},       known_seed{mutant::G11, 3},
    known_seed{mutant::V5, 12},  known_seed{mutant::V6, 5},       known_seed{mutant::V7, 4},
    known_seed{mutant::V10, 5},  known_seed{mutant::V13, 7},      known_seed{mutant::V14, 4},
    known_seed{mutant::V15, 2},  known_seed{mutant::K1, 2},       known_seed{mutant::K13, 5},
    known_seed{mutant::H1, 2},   known_seed{mutant::H3, 104},     known_seed{mutant::H4, 3},
    known_seed{mutant::H5, 3},   known_seed{mutant::H6, 3},       known_seed{mutant::H9, 2},
    known_seed{mutant::H10, 7},  known_seed{mutant::H11, 2},      known_seed{mutant::H14, 2},
    known_seed{mutant::H15, 2},  known_seed{mutant::H16, 2},      known_seed{mutant::H18, 13},
    known_seed{mutant::H21, 11}, known_seed{mutant::N1, 2},       known_seed{mutant::N2, 2},
    known_seed{mutant::N3, 2},   known_seed{mutant::N4, 2},       known_seed{mutant::N5, 2},
    known_seed{mutant::N6, 2},   known_seed{mutant::N11, 5},      known_seed{mutant::N12, 2},
    known_seed{mutant::N13, 2},  known_seed{mutant::N14, 2},      known_seed{mutant::N15, 2},
    known_seed{mutant::N16, 4},  known_seed{mutant::N17, 2},      known_seed{mutant::N18, 2},
    known_seed{mutant::N19, 3},  known_seed{mutant::N20, 9},     known_seed{mutant::H25, 4},
    known_seed{mutant::N21, 2},  known_seed{mutant::N22, 3},      known_seed{mutant::H33, 4},
    known_seed{mutant::H36, 2},  known_seed{mutant::W1, 2},       known_seed{mutant::W2, 2},
    known_seed{mutant::W4, 2},   known_seed{mutant::W5, 7},       known_seed{mutant::W6, 2},
    known_seed{mutant::W7, 5},   known_seed{mutant::W8, 2},       known_seed{mutant::N23, 2},
    known_seed{mutant::U3, 37},  known_seed{mutant::U7, 10},      known_seed{mutant::U8, 3},
    known_seed{mutant::U9, 3},   known_seed{mutant::U10, 4},      known_seed{mutant::U11, 6},
    known_seed{mutant::R4, 14},   known_seed{mutant::H8, 2},       known_seed{mutant::H20, 8},
    known_seed{mutant::U30, 14}, known_seed{mutant::U31, 6},      known_seed{mutant::U32, 11},
    known_seed{mutant::U33, 11}, known_seed{mutant::P11, 110},     known_seed{mutant::U12, 6},
    known_seed{mutant::U15, 6},  known_seed{mutant::U16, 6},      known_seed{mutant::U17, 6},
    known_seed{mutant::U18, 37}, known_seed{mutant::U19, 37},     known_seed{mutant::U34, 2},
    known_seed{mutant::U35, 37}, known_seed{mutant::U36, 6},      known_seed{mutant::U39, 4},
    known_seed{mutant::K11, 4},  known_seed{mutant::U40, 100}, known_seed{mutant::U42, 2},
    known_seed{mutant::W12, 3},  known_seed{mutant::W14, 4},      known_seed{mutant::X13, 11},
    known_seed{mutant::X11, 4},
    known_seed{mutant::X9, 3},
};

} // namespace troupe
