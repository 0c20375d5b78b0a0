"""A small catalogue that agrees with a small code; each test takes one thing away."""

import unittest

import errors

TEXTS = {
    errors.REASONS: 'Named{Reason::kLate, "LATE"},\nNamed{Reason::kLost, "LOST"},\n',
    errors.CODES: ("case Reason::kLate:\ncase Reason::kLost:\n"
                   "  return grpc::StatusCode::UNAVAILABLE;\n"),
    errors.EXIT_CODES["kvctl"]: "  kDone = 0,\n  kLate = 6,  // For now.\n",
    errors.EXIT_CODES["kvd"]: "  kOk = 0,\n",
    errors.FAILURES: 'return "USAGE";',
    "client/kvctl/a.cc": ('{.reason = "HELD"}; {ExitCode::kLate, "BUSY"}; Warn(\n"TIGHT", text);'
                          '{.reason = "LATE"};'),
    errors.CATALOGUE: ("## Reasons\n| `LATE`, `LOST` | UNAVAILABLE | no |\n"
                       "## Errors reported by kvctl\n| `USAGE`, `HELD`, `BUSY`, `TIGHT` | |\n"
                       "## Exit codes of kvctl\n| 0 | |\n| 6 | |\n| 130, 143 | |\n"
                       "## Exit codes of kvd\n| 0 | |\n| 134 | |\n"),
    "tests/integration/a_test.cc": 'EXPECT_EQ(reason, Reason::kLate);\nEXPECT_EQ(name, "LOST");\n',
}


class ErrorsTest(unittest.TestCase):
    def found(self, path, old, new):
        self.assertIn(old, TEXTS[path])
        texts = TEXTS | {path: TEXTS[path].replace(old, new)}
        return [finding.message for finding in errors.check(texts)]

    def test_what_agrees_is_clean(self):
        self.assertEqual(errors.check(TEXTS), [])

    def test_a_reason_is_in_the_catalogue_and_in_the_code(self):
        self.assertEqual(self.found(errors.CATALOGUE, ", `LOST`", ""), ["LOST is missing"])
        self.assertEqual(self.found(errors.CATALOGUE, "`LATE`", "`LATE`, `NEVER`"),
                         [f"NEVER is no reason of {errors.REASONS}"])

    def test_the_code_of_grpc_is_the_one_that_is_sent(self):
        self.assertEqual(self.found(errors.CODES, "UNAVAILABLE", "ABORTED"),
                         [f"{name} is ABORTED in {errors.CODES}" for name in ("LATE", "LOST")])

    def test_a_reason_is_met_by_a_test(self):
        self.assertEqual(self.found("tests/integration/a_test.cc", "kLate", "kLater"),
                         ["no test meets LATE"])

    def test_the_reasons_of_kvctl_are_the_same_on_both_sides(self):
        for name in ("USAGE", "HELD", "BUSY", "TIGHT"):
            self.assertEqual(self.found(errors.CATALOGUE, name, "NEVER"),
                             [f"kvctl's {name} is missing", "NEVER is no reason of kvctl"])

    def test_exit_codes_are_the_same_on_both_sides(self):
        self.assertEqual(self.found(errors.CATALOGUE, "| 6 | |\n", ""),
                         ["kvctl's exit code 6 is missing"])
        self.assertEqual(self.found(errors.EXIT_CODES["kvctl"], "kLate = 6", "kLate = 7"),
                         [f"kvctl's exit code 6 is not in {errors.EXIT_CODES['kvctl']}",
                          "kvctl's exit code 7 is missing"])


if __name__ == "__main__":
    unittest.main()
