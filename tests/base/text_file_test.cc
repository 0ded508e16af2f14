// Text in the encodings and line ends that editors save.
#include "base/text_file.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

#include "tests/dice.h"

namespace strandlog {
namespace {

using namespace std::string_literals;

std::string decoded_in_pieces(std::string_view bytes, Dice& dice) {
  TextDecoder decoder;
  std::string out;
  for (bool is_last = false; !is_last;) {
    const std::string_view piece = bytes.substr(0, dice.below(6));
    bytes.remove_prefix(piece.size());
    is_last = bytes.empty();
    if (auto done = decoder.decode(piece, is_last, out); !done.ok()) return done.error().text;
  }
  return out;
}

TEST(TextDecoder, GivesTheSameTextInEveryEncodingHoweverTheBytesArrive) {
  struct Character {
    std::string utf8;
    std::u16string utf16;
  };
  const std::array<Character, 5> alphabet = {
      {{"a", u"a"}, {"=", u"="}, {"ö", u"ö"}, {"€", u"€"}, {"😀", u"😀"}}};
  const std::array<Character, 3> line_ends = {{{"\n", u"\n"}, {"\r\n", u"\r\n"}, {"\r", u"\r"}}};
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    Dice dice(seed);
    const Character& line_end = line_ends.at(seed % line_ends.size());
    std::string expected = "k=";
    Character saved = {"k=", u"k="};
    for (uint64_t left = dice.below(40); left > 0; --left) {
      const bool ends_line = dice.percent(20);
      const Character& next = ends_line ? line_end : alphabet.at(dice.below(alphabet.size()));
      expected += ends_line ? "\n" : next.utf8;
      saved.utf8 += next.utf8;
      saved.utf16 += next.utf16;
    }
    std::string little;
    std::string big;
    for (const char16_t unit : saved.utf16) {
      little += {static_cast<char>(unit & 0xff), static_cast<char>(unit >> 8)};
      big += {static_cast<char>(unit >> 8), static_cast<char>(unit & 0xff)};
    }
    for (const std::string& bytes :
         {saved.utf8, "\xef\xbb\xbf" + saved.utf8, "\xff\xfe" + little, "\xfe\xff" + big}) {
      ASSERT_EQ(decoded_in_pieces(bytes, dice), expected) << "seed " << seed;
    }
  }
}

TEST(TextDecoder, NamesTheLineOfWhatItCannotDecode) {
  Dice dice(1);
  const auto expect_refused = [&](const std::string& bytes, const std::string& why) {
    for (int split = 0; split < 20; ++split)
      EXPECT_EQ(decoded_in_pieces(bytes, dice), why + "; save the file as UTF-8");
  };
  expect_refused("\xff\xfex\0\n\0\0\xd8y\0"s, "line 2 is not valid UTF-16LE");
  expect_refused("\xff\xfex\0y"s, "line 1 is not valid UTF-16LE");
  expect_refused("k=v\r\n\r# gr\xfcn\n", "line 3 is not valid UTF-8");
  expect_refused("k=v\n\xe2\x82", "line 2 is not valid UTF-8");
  expect_refused("k\0=\0v\0\n\0"s, "line 1 has a NUL byte");
  std::string long_text, out;
  for (int line = 0; line < 5000; ++line) long_text += "k\0\n\0"s;
  EXPECT_EQ(TextDecoder().decode("\xff\xfe" + long_text + "\0\xdck\0"s, true, out).error().text,
            "line 5001 is not valid UTF-16LE; save the file as UTF-8");
}

TEST(TextDecoder, TakesOnlyBytesThatAreNoTextForAMark) {
  Dice dice(1);
  EXPECT_EQ(decoded_in_pieces("\xff\xfe\0\0x\0\0\0"s, dice), "x");
  EXPECT_EQ(decoded_in_pieces("+/v8-password", dice), "+/v8-password");
  for (const char* other_mark : {"\xdd\x73\x66\x73", "\x0e\xfe\xff", "\xfb\xee\x28"})
    EXPECT_EQ(marked_encoding(other_mark), "");
  EXPECT_EQ(decoded_in_pieces("", dice), "");
}

TEST(TextDecoder, RemovesTheMarkOfEachJoinedFile) {
  Dice dice(1);
  EXPECT_EQ(decoded_in_pieces("\ufeffa\r\n\ufeffb\ufeff\n", dice), "a\nb\ufeff\n");
}

TEST(TextFile, SaysWhyAPathCannotBeRead) {
  EXPECT_EQ(read_text_file("/", "the profile").error().text,
            "cannot read the profile /: Is a directory");
  EXPECT_EQ(read_text_file("/no/such/file", "the profile").error().code, Code::kNotFound);
}

}  // namespace
}  // namespace strandlog
