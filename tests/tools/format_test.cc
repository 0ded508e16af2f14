// What goes in and out: lines, positions, JSON records, tables.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <random>

#include "base/printable.h"
#include "tools/cli/frame/output.h"
#include "tools/cli/frame/position.h"
#include "tools/cli/frame/time_text.h"
#include "tools/cli/records/json_filter.h"
#include "tools/cli/records/line_reader.h"
#include "tools/cli/records/record_format.h"

namespace strandlog::tools {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

/// Both ends of a pipe, closed at the end.
struct Pipe {
  Pipe() { EXPECT_EQ(::pipe2(ends.data(), O_CLOEXEC), 0); }
  ~Pipe() {
    close_reader();
    close_writer();
  }
  void close_reader() { close_end(0); }
  void close_writer() { close_end(1); }
  void close_end(size_t which) {
    if (ends[which] >= 0) ::close(ends[which]);
    ends[which] = -1;
  }
  std::array<int, 2> ends{-1, -1};
};

std::vector<std::string> lines_of(const std::string& text) {
  // A file takes any amount at once; a pipe would need somebody to empty it meanwhile.
  const int file = ::memfd_create("lines", MFD_CLOEXEC);
  EXPECT_EQ(::write(file, text.data(), text.size()), static_cast<ssize_t>(text.size()));
  EXPECT_EQ(::lseek(file, 0, SEEK_SET), 0);
  LineReader reader(file, 8 << 20);
  std::vector<std::string> lines;
  while (true) {
    const auto next = reader.next(10000);
    EXPECT_TRUE(next.ok());
    if (!next.ok() || *next != LineReader::Next::kLine) break;
    lines.emplace_back(reader.line());
  }
  ::close(file);
  return lines;
}

TEST(LineReader, KeepsEveryByteBetweenNewlines) {
  EXPECT_THAT(lines_of(std::string("a\n\n\r\nb\0c\nlast", 13)),
              ElementsAre("a", "", "\r", std::string("b\0c", 3), "last"));
  EXPECT_THAT(lines_of("a\n"), ElementsAre("a"));
  EXPECT_THAT(lines_of("\n"), ElementsAre(""));
  EXPECT_THAT(lines_of(""), IsEmpty());
}

TEST(LineReader, JoinsLinesAcrossBlocks) {
  const std::string long_line(3 << 20, 'x');
  std::string text;
  for (int i = 0; i < 300000; ++i) text += std::to_string(i) + "\n";
  const auto lines = lines_of(text + long_line + "\nend\n");
  ASSERT_EQ(lines.size(), 300002u);
  for (int i = 0; i < 300000; ++i) ASSERT_EQ(lines[static_cast<size_t>(i)], std::to_string(i));
  EXPECT_EQ(lines[300000], long_line);
  EXPECT_EQ(lines[300001], "end");
}

TEST(LineReader, RefusesALineBeyondItsBound) {
  Pipe pipe;
  const std::string text(5000, 'x');
  ASSERT_EQ(::write(pipe.ends[1], text.data(), text.size()), 5000);
  pipe.close_writer();
  LineReader reader(pipe.ends[0], 100);
  const auto next = reader.next(1000);
  ASSERT_FALSE(next.ok());
  EXPECT_EQ(next.error().code, Code::kTooLarge);
}

TEST(Position, ReadsItsGrammar) {
  using Kind = client::Bound::Kind;
  for (const auto& [text, kind, value] :
       {std::tuple{"start", Kind::kStart, 0},
        {"end", Kind::kEnd, 0},
        {"120", Kind::kOffset, 120},
        {"+5", Kind::kAfterStart, 5},
        {"-5", Kind::kBeforeEnd, 5},
        {"@1970-01-01T00:00:01Z", Kind::kTime, 1000},
        {"record-time:1970-01-01T00:00:02Z", Kind::kRecordTime, 2000}}) {
    EXPECT_EQ(parse_position(text, 0)->kind, kind) << text;
    EXPECT_EQ(parse_position(text, 0)->value, value) << text;
  }
  EXPECT_EQ(parse_position("group:billing", 0)->group, "billing");
}

TEST(Position, RefusesTheRestWithTheGrammar) {
  for (const char* text :
       {"", "+", "-", "--5", "+-5", "5x", "begin", "99999999999999999999", "group:"}) {
    const auto position = parse_position(text, 0);
    ASSERT_FALSE(position.ok()) << text;
    EXPECT_THAT(position.error().text, HasSubstr("expected start, end, N"));
  }
}

client::ConsumedRecord consumed() {
  client::ConsumedRecord record;
  record.where = {"orders", 2};
  record.offset = 17;
  record.timestamp_ms = 1777889472123;
  record.append_time_ms = 1777889472124;
  return record;
}

bool selects_json(const std::vector<std::string>& conditions, const std::string& text) {
  JsonFilter filter;
  for (const std::string& condition : conditions)
    EXPECT_TRUE(filter.add(condition).ok()) << condition;
  return filter.matches(text).value_or(false);
}

TEST(JsonFilter, ComparesWholeFields) {
  const std::string order =
      R"({"id": 42, "big": 9007199254740993, "code": "42", "a.b": null, "items": [{"sku": "t\u00e9=a"}]})";
  for (const char* condition :
       {"id=42", ".id=42", "$.id=42.0", "code=42", R"(code="42")", "/a.b=null",
        "items.0.sku=t\xc3\xa9=a", "big=9007199254740993", "id!=4", "none!=1"})
    EXPECT_TRUE(selects_json({condition}, order)) << condition;
  for (const char* condition : {"id=4", R"(id="42")", "a.b=null", "items.1.sku=x", "items.x=1",
                                "id.x=42", "big=9007199254740992", "id!=42", "none=null", "id="})
    EXPECT_FALSE(selects_json({condition}, order)) << condition;
  EXPECT_TRUE(selects_json({"id=7", "id=42", "code=42"}, order));
  EXPECT_FALSE(selects_json({"id=42", "code=7"}, order));
  EXPECT_EQ(JsonFilter().matches(R"({"id": 42)"), std::nullopt);
  const std::string huge = R"({"id": 12345678901234567890123})";
  EXPECT_TRUE(selects_json({"id=12345678901234567890123"}, huge));
  EXPECT_FALSE(selects_json({"id=12345678901234567890124"}, huge));
  for (const char* condition :
       {"", "id", "=1", "!=1", "a..b=1", "items[0]=1", "a==1", "a = 1", "a>=1", "/a~2=1"})
    EXPECT_FALSE(JsonFilter().add(condition).ok()) << condition;
}

TEST(JsonFilter, ANegationSelectsTheRest) {
  std::mt19937 random(139);
  const auto text_of = [&](std::string_view letters) {
    std::string text(random() % 6, ' ');
    for (char& letter : text) letter = letters[random() % letters.size()];
    return text;
  };
  size_t matches = 0;
  for (int i = 0; i < 20'000; ++i) {
    const std::string path = text_of("aaa0./~$["), value = text_of("11\"[]");
    JsonFilter equal, unequal;
    const bool is_valid = equal.add(std::string(path).append("=").append(value)).ok();
    ASSERT_EQ(unequal.add(std::string(path).append("!=").append(value)).ok(), is_valid) << path;
    if (!is_valid) continue;
    const std::string document = R"({"a": [1, {"a": "1"}], "aa": 11, "0": []})";
    ASSERT_NE(equal.matches(document), unequal.matches(document)) << path << "=" << value;
    matches += equal.matches(document) == true ? 1 : 0;
  }
  EXPECT_GT(matches, 0u);
}

std::string record_json(const client::ConsumedRecord& record) {
  std::string line;
  append_record_json(line, record);
  return line;
}

TEST(RecordJson, AnyRecordReadsBackAndIsValidForAnotherParser) {
  std::mt19937 random(141);
  const auto bytes = [&]() -> std::optional<std::string> {
    const std::array<std::string, 9> pieces = {
        "a", "\"", "\\", "\n", std::string(1, '\0'), "\t", "\xc3\xa9", "\x1f", "\xff"};
    if (random() % 8 == 0) return std::nullopt;
    const size_t kinds = pieces.size() - random() % 2;
    std::string text;
    for (size_t left = random() % 600; left > 0; --left) text += pieces.at(random() % kinds);
    return text;
  };
  for (int i = 0; i < 2000; ++i) {
    auto record = consumed();
    record.key = bytes();
    record.value = bytes();
    record.timestamp_ms = static_cast<int64_t>(random()) * 997;
    for (size_t left = random() % 3; left > 0; --left)
      record.headers.push_back({bytes().value_or(""), bytes()});
    const std::string line = record_json(record);
    const auto again = record_from_json(line);
    ASSERT_TRUE(again.ok()) << line;
    ASSERT_TRUE(again->key == record.key && again->value == record.value) << line;
    ASSERT_EQ(again->timestamp_ms, record.timestamp_ms);
    ASSERT_TRUE(std::ranges::equal(again->headers, record.headers, [](auto& one, auto& other) {
      return one.key == other.key && one.value == other.value;
    })) << line;
    const Json other = Json::parse(line);
    if (record.value && is_utf8(*record.value)) {
      ASSERT_EQ(other.at("value"), *record.value);
    }
  }
}

TEST(RecordJson, ShowsTimesAtTheEndsOfTheRange) {
  EXPECT_EQ(rfc3339(-1), "1969-12-31T23:59:59.999Z");
  EXPECT_EQ(rfc3339(INT64_MAX), "292278994-08-17T07:12:55.807Z");
  EXPECT_EQ(rfc3339(INT64_MIN), "-292275055-05-16T16:47:04.192Z");
}

TEST(RecordJson, HasTheDocumentedShape) {
  auto record = consumed();
  record.key = "42";
  record.value = "a\"\n";
  record.headers = {{"h", "v"}, {"n", std::nullopt}};
  EXPECT_EQ(record_json(record),
            R"({"topic":"orders","partition":2,"offset":17,"timestamp":"2026-05-04T10:11:12.123Z",)"
            R"("append_time":"2026-05-04T10:11:12.124Z",)"
            R"("key":"42","value":"a\"\n","headers":[{"key":"h","value":"v"},)"
            R"({"key":"n","value":null}]})");
}

TEST(RecordJson, ReadsBackWhatItWrote) {
  auto record = consumed();
  record.key = std::string("\xff\0k", 3);
  record.value = "caf\xc3\xa9";
  record.headers = {{"h", std::string("\x80")}};

  const auto again = record_from_json(record_json(record));

  ASSERT_TRUE(again.ok()) << again.error().text;
  EXPECT_EQ(again->key, record.key);
  EXPECT_EQ(again->value, record.value);
  EXPECT_EQ(again->partition, 2);
  EXPECT_EQ(again->timestamp_ms, record.timestamp_ms);
  ASSERT_EQ(again->headers.size(), 1u);
  EXPECT_EQ(again->headers[0].value, std::string("\x80"));
}

TEST(RecordJson, RefusesOtherShapes) {
  for (const char* line :
       {"", "[]", "{", R"({"key":5})", R"({"partition":"x"})", R"({"headers":{}})",
        R"({"headers":[{"value":"x"}]})", R"({"value":"*","encoding":"base64"})",
        R"({"value":"x","encoding":"hex"})", R"({"timestamp":"yesterday"})", R"({"timestamp":1.5})",
        R"({"timestamp":18446744073709551615})", R"({"partition":1.0})", R"({"value":"x"} {})",
        R"({"value":"\ud800"})", R"({"vaule":"x"})"}) {
    const auto record = record_from_json(line);
    ASSERT_FALSE(record.ok()) << line;
    EXPECT_EQ(record.error().code, Code::kInvalidArgument);
  }
}

TEST(Base64, KnowsTheVectorsOfRfc4648) {
  const std::vector<std::pair<std::string, std::string>> vectors = {{"", ""},
                                                                    {"f", "Zg=="},
                                                                    {"fo", "Zm8="},
                                                                    {"foo", "Zm9v"},
                                                                    {"foob", "Zm9vYg=="},
                                                                    {"fooba", "Zm9vYmE="},
                                                                    {"foobar", "Zm9vYmFy"}};
  for (const auto& [plain, coded] : vectors) {
    EXPECT_EQ(base64(plain), coded);
    EXPECT_EQ(*from_base64(coded), plain);
  }
}

TEST(Utf8, RefusesOverlongSurrogatesAndCutShort) {
  EXPECT_TRUE(is_utf8("a\xc3\xa9\xe2\x82\xac\xf0\x9f\x99\x82"));
  for (const char* text :
       {"\x80", "\xc3", "\xc0\x80", "\xe0\x80\x80", "\xed\xa0\x80", "\xf5\x80\x80\x80"})
    EXPECT_FALSE(is_utf8(text));
}

TEST(Unescaped, KnowsFourEscapes) {
  EXPECT_EQ(unescaped(R"(\t|\n\\\x)"), "\t|\n\\\\x");
  EXPECT_EQ(unescaped(R"(\0)"), std::string(1, '\0'));
  EXPECT_EQ(unescaped("\\"), "\\");
}

TEST(Moment, ReadsItsForms) {
  const int64_t moment = 1777889472123;
  EXPECT_EQ(*parse_moment("2026-05-04T10:11:12.123Z", 0), moment);
  EXPECT_EQ(*parse_moment("2026-05-04T12:11:12.1239+02:00", 0), moment);
  EXPECT_EQ(*parse_moment("2026-05-04t10:11:12.123z", 0), moment);
  EXPECT_EQ(*parse_moment("2026-05-04 08:41:12.123-01:30", 0), moment);
  EXPECT_EQ(*parse_moment("1777889472", 0), moment - 123);
  EXPECT_EQ(*parse_moment("1777889472123", 0), moment);
  EXPECT_EQ(*parse_moment("1777889472123999", 0), moment);
  EXPECT_EQ(*parse_moment("1777889472123999999", 0), moment);
  EXPECT_EQ(*parse_moment("-15m", moment), moment - 900'000);
  EXPECT_EQ(*parse_moment("-15", moment), moment - 15'000);
  EXPECT_EQ(*parse_moment("2024-02-29T00:00:00Z", 0), 1709164800000);
  EXPECT_EQ(*parse_moment("2026-05-04T10:11:12.5Z", 0), moment + 377);
}

TEST(Moment, RefusesTheRest) {
  for (const char* text :
       {"", "x", "-", "--1", "+1", "1.5", "-15x", "2026-13-01", "2026-02-29", "2026-04-31",
        "2026-05-04T", "2026-05-04T24:00:00Z", "2026-05-04T10:60:00Z", "2026-05-04T10:11:12.Z",
        "2026-05-04T10:11:12Zx", "2026-05-04T10:11:12+2", "2026-05-04T10:11:12+24:00",
        "99999999999999999999"})
    EXPECT_FALSE(parse_moment(text, 0).ok()) << text;
  EXPECT_FALSE(parse_rfc3339("2026-05-04T10:11:12").ok()) << "no zone";
  EXPECT_FALSE(parse_rfc3339("1777889472").ok());
}

TEST(Table, ShowsControlCharactersEscaped) {
  Table table({"TOPIC", "N"});
  table.add({"a\x1b[31m\nb", "1"});
  EXPECT_EQ(table.text(), "TOPIC         N\na\\x1b[31m\\nb  1\n");
}

TEST(Out, TellsAGoneReaderFromAFailure) {
  std::signal(SIGPIPE, SIG_IGN);
  Pipe pipe;
  pipe.close_reader();
  Out gone(pipe.ends[1]);
  gone.write("x");
  gone.flush();
  EXPECT_TRUE(gone.stopped());
  EXPECT_TRUE(gone.state().ok());

  Out bad(-1);
  bad.write("x");
  bad.flush();
  EXPECT_TRUE(bad.stopped());
  EXPECT_EQ(bad.state().error().code, Code::kIo);
}

std::string printed(OutputFormat format, const Report& report) {
  Pipe pipe;
  Out out(pipe.ends[1]);
  print_report(out, format, report);
  out.flush();
  pipe.close_writer();
  std::string text(4096, '\0');
  text.resize(static_cast<size_t>(::read(pipe.ends[0], text.data(), text.size())));
  return text;
}

TEST(Report, PrintsInEveryForm) {
  const Report report{.document = Json::array({Json{{"b", 1}, {"a", 2}}, Json{{"b", 3}}}),
                      .table = "B  A\n",
                      .names = {"1", "3"}};
  EXPECT_EQ(printed(OutputFormat::kTable, report), "B  A\n");
  EXPECT_EQ(printed(OutputFormat::kJson, report), "[{\"b\":1,\"a\":2},{\"b\":3}]\n");
  EXPECT_EQ(printed(OutputFormat::kJsonl, report), "{\"b\":1,\"a\":2}\n{\"b\":3}\n");
  EXPECT_EQ(printed(OutputFormat::kNames, report), "1\n3\n");
}

TEST(Table, PadsColumnsToTheWidestCell) {
  Table table({"A", "LONG"});
  table.add({"wide", "x"});
  EXPECT_EQ(table.text(), "A     LONG\nwide  x\n");
}

TEST(TimeSpellings, AreUnderstoodOrRefusedWithTheUnit) {
  const int64_t local = *parse_moment("2020-01-02T03:04:00", 0);
  for (const char* text : {"20200102030400", "202001020304", "20200102030400000", "20200102T030400",
                           "2020-01-02 03:04", "2020/1/2 3:04", "2020.01.02 03:04:00,000"}) {
    ASSERT_TRUE(parse_moment(text, 0).ok()) << text;
    EXPECT_EQ(*parse_moment(text, 0), local) << text;
  }
  EXPECT_EQ(*parse_moment("20200102", 0), *parse_moment("2020-01-02", 0));
  for (const char* text : {"2026-01-01T10:00Z", "2026-01-01T15:30:00+0530", "2026-01-01 12:00 +02",
                           "2026-01-01 10:00:00 UTC", "1767261600", "1767261600000"}) {
    ASSERT_TRUE(parse_moment(text, 0).ok()) << text;
    EXPECT_EQ(*parse_moment(text, 0), 1'767'261'600'000) << text;
  }
  for (const char* text : {"2020", "2020010203", "2605041011", "1999123100", "2026050410111200",
                           "20201345000000", "17672616000", "5767261600000"}) {
    ASSERT_FALSE(parse_moment(text, 0).ok()) << text;
    EXPECT_THAT(parse_moment(text, 0).error().text, HasSubstr("seconds since 1970 it is"));
  }
  EXPECT_FALSE(parse_moment("01/02/2026", 0).ok());
  for (const std::string number :
       {"1767261600", "202605041011", "17600000000000", "-1760000000", "18446744073709551615"}) {
    EXPECT_THAT(record_from_json("{\"timestamp\":" + number + "}").error().text,
                HasSubstr("as milliseconds"));
  }
}

TEST(TimeSpellings, EveryMomentComesBackFromItsText) {
  for (int64_t ms = 100'000'000'000; ms < 1'999'999'999'000; ms += 987'654'321) {
    std::string text = rfc3339(ms);
    ASSERT_EQ(*parse_moment(text, 0), ms);
    std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
    ASSERT_EQ(*parse_moment(text, 0), ms) << text;
  }
}

}  // namespace
}  // namespace strandlog::tools
