#include "client/kvctl/term/layout.h"

#include <gtest/gtest.h>

namespace kvd::kvctl {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(LayoutTest, ColumnsLineUpAfterWideCharacters) {
  Table table;
  table.AddColumns({"KEY", "N"});
  table.AddRow({{"東京都"}, {"1"}});
  table.AddRow({{"Köln"}, {"2"}});
  EXPECT_EQ(table.Render(/*colour=*/false), "KEY     N\n東京都  1\nKöln    2\n");
}

TEST(LayoutTest, ColumnsAreAsWideAsTheirWidestCell) {
  Table table;
  table.AddColumns({"NODE"});
  table.AddColumns({"OWNS"}, Table::Align::kRight);
  table.AddColumns({"ZONE"});
  table.AddRow({{"n1"}, {"7"}, {"z\xc3\xbcrich"}});
  table.AddRow({{"node-10"}, {"12345"}, {""}});
  EXPECT_EQ(table.Render(/*colour=*/false),
            "NODE      OWNS  ZONE\n"
            "n1           7  z\xc3\xbcrich\n"
            "node-10  12345  -\n");
}

TEST(LayoutTest, ColourDoesNotMoveColumns) {
  Table table;
  table.AddColumns({"A", "B"});
  table.AddRow({{"up", Tint::kGreen}, {"x"}});
  table.AddRow({{"down", Tint::kRed}, {"y"}});
  EXPECT_EQ(table.Render(/*colour=*/true),
            "\x1b[1mA\x1b[0m     \x1b[1mB\x1b[0m\n"
            "\x1b[32mup\x1b[0m    x\n"
            "\x1b[31mdown\x1b[0m  y\n");
}

TEST(LayoutTest, LongLinesGoOnWhereAFactOrAWordEnds) {
  EXPECT_EQ(Fold("one two   three four   five\nsix\n", 20), "one two   three four\n  five\nsix\n");
  EXPECT_EQ(Fold("  one two three\n", 10), "  one two\n    three\n");
  EXPECT_EQ(Fold("one two", 7), "one two");
  EXPECT_EQ(Fold("unbreakable\n", 5), "unbreakable\n");
  EXPECT_EQ(Fold("\x1b[31mred\x1b[0m red", 7), "\x1b[31mred\x1b[0m red") << "colours are no text";
}

TEST(LayoutTest, TablesLeaveOutWhatDoesNotFit) {
  Table table;
  table.AddColumns({"A", "EMPTY", "LONG", "B"});
  table.AddRow({{"1"}, {""}, {"long"}, {"2"}});
  Table narrow = table;
  table.Fit(10, {"LONG"});
  EXPECT_EQ(table.Render(/*colour=*/false), "A  LONG  B\n1  long  2\n");
  narrow.Fit(9, {"LONG"});
  EXPECT_EQ(narrow.Render(/*colour=*/false), "A  B\n1  2\n");
}

TEST(LayoutTest, CountsHaveThreeDigits) {
  EXPECT_EQ(FormatCount(0), "0");
  EXPECT_EQ(FormatCount(9999), "9999");
  EXPECT_EQ(FormatCount(12'345), "12.3K");
  EXPECT_EQ(FormatCount(1'200'000), "1.20M");
  EXPECT_EQ(FormatCount(999'999), "1.00M");
}

TEST(LayoutTest, AgesHaveTwoUnits) {
  EXPECT_EQ(FormatAge(milliseconds(840)), "0.8s");
  EXPECT_EQ(FormatAge(seconds(42)), "42s");
  EXPECT_EQ(FormatAge(seconds(252)), "4m12s");
  EXPECT_EQ(FormatAge(seconds(3 * 3600 + 240)), "3h 4m");
  EXPECT_EQ(FormatAge(seconds(3 * 86400 + 4 * 3600)), "3d 4h");
}

TEST(LayoutTest, VisibleEscapesControlsAndBrokenText) {
  EXPECT_EQ(Visible("z\xc3\xbcrich"), "z\xc3\xbcrich");
  EXPECT_EQ(Visible("a\tb\x7f"), "a\\x09b\\x7f");
  EXPECT_EQ(Visible("\xc2\x9b"), "\\xc2\\x9b");  // CSI as one character.
  EXPECT_EQ(Visible("\xff"), "\\xff");
}

}  // namespace
}  // namespace kvd::kvctl
