#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "client/kvctl/health/health.h"
#include "kvd/v1/cluster.pb.h"

namespace kvd::kvctl {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class IncidentChecksTest : public ::testing::Test {
 protected:
  IncidentChecksTest() {
    survey_.status.answered_by = "n1";
    survey_.status.replication = survey_.status.replication_wished = 3;
    for (const char* name : {"n1", "n2", "n3"}) {
      client::NodeStatus& node = survey_.status.nodes.emplace_back();
      node.name = name;
      node.state = client::NodeState::kUp;
      node.load.emplace();
    }
  }

  Incident& Report(size_t by, Incident::Kind kind, const std::string& node = "") {
    return survey_.status.nodes[by - 1].load.value().incidents.emplace_back(
        Incident{.kind = kind,
                 .node = node,
                 .count = 5,
                 .first_ago = 23s,
                 .last_ago = 3s,
                 .is_ongoing = true});
  }

  // Every node answers at once, and no large message passes.
  PathTest& TestPaths() {
    PathTest& test = survey_.paths.emplace(PathTest{.waited = 2s});
    for (const client::NodeStatus& node : survey_.status.nodes) {
      Probe& probe = test.probes.emplace_back(Probe{.address = node.name, .took = 1ms});
      probe.answer.emplace().node = node.name;
      test.open_peer_ports.insert(node.name);
      probe.status = survey_.status;
      probe.status->answered_by = node.name;
      probe.status->checks_paths = true;
    }
    return test;
  }

  [[nodiscard]] Health::State StateIn(CheckScope scope) const {
    return CheckHealth(survey_, scope).state();
  }

  [[nodiscard]] std::vector<std::string> Said() const {
    std::vector<std::string> said;
    for (const Finding& each : CheckHealth(survey_, CheckScope::kStatus).findings) {
      if (each.subject == "stability" || each.subject == "network") said.push_back(each.what);
    }
    return said;
  }

  Survey survey_;
};

TEST_F(IncidentChecksTest, ACrashLoopIsUnstableAndNotReadyUntilItIsOver) {
  Incident& crashes = Report(2, Incident::Kind::kCrash);
  EXPECT_THAT(Said(), ElementsAre("n2 has crashed 5 times in 20s, last 3.0s ago"));
  EXPECT_EQ(StateIn(CheckScope::kStatus), Health::State::kUnstable);
  EXPECT_EQ(StateIn(CheckScope::kReady), Health::State::kUnstable);
  crashes.is_ongoing = false;
  EXPECT_THAT(Said(), ElementsAre(::testing::EndsWith(", and not since")));
  EXPECT_EQ(StateIn(CheckScope::kStatus), Health::State::kHealthy);
}

TEST_F(IncidentChecksTest, ABrokenLinkIsNamedOnceAndOnlyIfBothEndsReportIt) {
  Report(1, Incident::Kind::kBrokenLink, "n3");
  Report(3, Incident::Kind::kBrokenLink, "n2");
  EXPECT_THAT(Said(), IsEmpty());
  Report(3, Incident::Kind::kBrokenLink, "n1");
  EXPECT_THAT(Said(),
              ElementsAre(::testing::StartsWith("the link between n1 and n3 has broken 5")));
}

TEST_F(IncidentChecksTest, ASecondProcessIsNamedOnceAndANewerKindNotAtAll) {
  for (const size_t by : {1, 2}) Report(by, Incident::Kind::kDuplicateName, "n3").detail = "h:1";
  Report(3, static_cast<Incident::Kind>(99));
  EXPECT_THAT(Said(), ElementsAre("a second process, at h:1, has the name n3"));
}

// A copy of a host gives the address at which the real node runs.
TEST_F(IncidentChecksTest, TheAdviceTellsASecondProcessFromTheRealOne) {
  Report(1, Incident::Kind::kDuplicateName, "n3").detail = "h:1";
  EXPECT_THAT(CheckHealth(survey_, CheckScope::kStatus).next_steps(),
              ElementsAre(::testing::HasSubstr("whose log says \"name n3 is in use\"")));
}

TEST_F(IncidentChecksTest, ALimitOfSnapshotsIsOnlyAdviceOfTheDoctorAboutARunningNode) {
  const auto advice = [this] {
    std::vector<std::string> said;
    for (const Finding& each : Diagnose(survey_)) {
      if (each.subject != "snapshots") continue;
      EXPECT_EQ(each.grade, Finding::Grade::kAdvice);
      said.push_back(each.what);
    }
    return said;
  };
  Report(2, Incident::Kind::kSnapshotLimit);
  EXPECT_THAT(advice(), ElementsAre("n2 is at its limit of snapshots"));
  EXPECT_THAT(Said(), IsEmpty());
  EXPECT_EQ(StateIn(CheckScope::kStatus), Health::State::kHealthy);
  EXPECT_EQ(StateIn(CheckScope::kReady), Health::State::kHealthy);
  survey_.status.nodes[1].state = client::NodeState::kDown;
  EXPECT_THAT(advice(), IsEmpty());
}

TEST_F(IncidentChecksTest, NonsenseAgesDoNotOverflow) {
  v1::Incident sent;
  sent.set_first_ms_ago(UINT64_MAX);
  sent.set_last_ms_ago(INT64_MAX);
  EXPECT_EQ(Incident::FromMessage(sent).first_ago, 365 * 24h);
  EXPECT_EQ(Incident::FromMessage(sent).last_ago, 365 * 24h);
}

TEST_F(IncidentChecksTest, LargePacketsAreBlamedOnlyForRunningNodesThatWereTested) {
  PathTest& test = TestPaths();
  test.probes[0].status->nodes[1].large_ago = 1ms;
  test.probes[2].status->nodes[0].large_ago = 1ms;
  EXPECT_THAT(Said(), ElementsAre("large packets do not pass between n2 and n3"));
  EXPECT_EQ(StateIn(CheckScope::kStatus), Health::State::kUnstable);
  test.probes[1].status.reset();
  test.probes[2].status->checks_paths = false;
  EXPECT_THAT(Said(), IsEmpty());
  test.probes[2].status->checks_paths = true;
  test.probes[0].status->nodes[2].state = client::NodeState::kDown;
  EXPECT_THAT(Said(), IsEmpty());
}

TEST_F(IncidentChecksTest, APathWhosePeerPortIsClosedIsAFaultButNotOfTheMtu) {
  PathTest& test = TestPaths();
  test.probes[0].status->nodes[1].large_ago = test.probes[0].status->nodes[2].large_ago = 1ms;
  test.open_peer_ports.erase("n3");
  EXPECT_THAT(Said(), ElementsAre("no large message passes on a new connection between n2 and n3"));
  EXPECT_EQ(StateIn(CheckScope::kStatus), Health::State::kUnstable);
  EXPECT_THAT(CheckHealth(survey_, CheckScope::kStatus).next_steps(),
              ElementsAre(::testing::Not(::testing::HasSubstr("MTU"))));
}

TEST_F(IncidentChecksTest, TheMtuIsBlamedOnlyIfASmallMessageOnANewConnectionArrivesInTime) {
  const auto grade = [this] {
    for (const Finding& each : Diagnose(survey_)) {
      if (each.subject != "network") continue;
      EXPECT_EQ(each.next.contains("MTU"), each.grade == Finding::Grade::kWrong) << each.next;
      return each.grade;
    }
    return Finding::Grade::kFine;
  };
  PathTest& test = TestPaths();
  test.probes[0].status->nodes[1].large_ago = 1ms;
  test.probes[2].took = 4 * 80ms;
  EXPECT_EQ(grade(), Finding::Grade::kWrong);
  test.probes[2].took = 4 * 600ms;
  EXPECT_EQ(grade(), Finding::Grade::kAdvice);
  EXPECT_THAT(Said(), IsEmpty());
  test.probes[2] = {};
  EXPECT_EQ(grade(), Finding::Grade::kAdvice);
  TestPaths().waited = 1s;  // The command's timeout has ended the test.
  EXPECT_EQ(grade(), Finding::Grade::kAdvice);
  TestPaths().waited = {};  // The nodes have joined after the test began.
  EXPECT_EQ(grade(), Finding::Grade::kFine);
}

}  // namespace
}  // namespace kvd::kvctl
