// Sines, cosines and arcsines that replicas agree on: the doubles next to the true values, which are from libquadmath.
#include "app/commands/geo/geo_numbers.hpp"
#include "app/commands/geo/geo_positions.hpp"

#include <doctest/doctest.h>

namespace geo = troupe::commands::geo;

TEST_CASE("sine, cosine and arcsine are right to the last bit") {
  struct angle {
    double of;
    double sine;
    double cosine;
  };
  for (const auto& each : {angle{0x1.12e0be826d695p-30, 0x1.12e0be826d695p-30, 0x1p+0}, angle{0x1p-28, 0x1p-28, 0x1p+0},
                           angle{0x1.4f8b588e368f1p-17, 0x1.4f8b588e1e8a2p-17, 0x1.ffffffff920c8p-1},
                           angle{0x1.999999999999ap-4, 0x1.98eaecb8bcb2cp-4, 0x1.fd712f9a817c1p-1},
                           angle{0x1.921fb54442d18p-1, 0x1.6a09e667f3bccp-1, 0x1.6a09e667f3bcdp-1},
                           angle{0x1.921fb54442d18p+0, 0x1p+0, 0x1.1a62633145c07p-54},
                           angle{0x1.4p+1, 0x1.326af0dcfcab1p-1, -0x1.9a2f7ef858b7dp-1},
                           angle{0x1.921fb54442d18p+1, 0x1.1a62633145c07p-53, -0x1p+0}}) {
    CAPTURE(each.of);
    CHECK_EQ(geo::sine(each.of), each.sine);
    CHECK_EQ(geo::sine(-each.of), -each.sine);
    CHECK_EQ(geo::cosine(each.of), each.cosine);
    CHECK_EQ(geo::cosine(-each.of), each.cosine);
  }
  struct share {
    double of;
    double arcsine;
  };
  for (const auto& each :
       {share{0x1.12e0be826d695p-30, 0x1.12e0be826d695p-30}, share{0x1.4f8b588e368f1p-17, 0x1.4f8b588e4e94p-17},
        share{0x1.999999999999ap-4, 0x1.9a49276037884p-4}, share{0x1p-1, 0x1.0c152382d7366p-1},
        share{0x1.0000000000001p-1, 0x1.0c152382d7367p-1}, share{0x1.ccccccccccccdp-1, 0x1.1ea93705fa172p+0},
        share{0x1.fffffffffffffp-1, 0x1.921fb50442d18p+0}, share{0x1p+0, 0x1.921fb54442d18p+0}}) {
    CAPTURE(each.of);
    CHECK_EQ(geo::arcsine(each.of), each.arcsine);
  }
  CHECK_EQ(geo::sine(0), 0);
  CHECK_EQ(geo::arcsine(0), 0);
}

TEST_CASE("a distance has the same bits everywhere") {
  const auto palermo = geo::position_of(geo::score_of({13.361389, 38.115556}));
  const auto catania = geo::position_of(geo::score_of({15.087269, 37.502669}));
  CHECK_EQ(geo::distance_between(palermo, catania), 0x1.44c11366a1f64p+17);
  CHECK_EQ(geo::distance_between(catania, palermo), 0x1.44c11366a1f64p+17);
}
