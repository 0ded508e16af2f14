// The directory, and S3's protocol. tests/e2e/backup_s3.py has the rest.
#include <gmock/gmock.h>

#include <filesystem>
#include <random>

#include "store/bucket/buckets.h"
#include "store/bucket/curl_library.h"
#include "store/bucket/s3_protocol.h"

namespace strandlog::store {
namespace {

using enum ObjectRequest::Kind;

Result<ObjectResponse> s3_reply(ObjectRequest::Kind kind, long status, const std::string& body) {
  return read_s3_response({kind, "s3://b/p/"}, {status, Bytes::copy(body)});
}

TEST(Bucket, ADirectoryBehavesLikeS3) {
  std::string path = testing::TempDir() + "bucket-XXXXXX";
  const std::string root = std::string("file://") + mkdtemp(path.data()) + "/";
  Buckets bucket(S3Settings{});
  EXPECT_TRUE(bucket.execute({kCreate, root + "a/x", {Bytes::copy("1"), Bytes::copy("2")}}).ok());
  EXPECT_EQ(bucket.execute({kCreate, root + "a/x"}).error().code, Code::kConflict);
  EXPECT_EQ(bucket.execute({kGet, root + "a/x"})->body.text(), "12");
  std::set<std::string> urls;
  for (int i = 0; i < 2100; ++i) {
    const std::string name = (i % 2 == 0 ? "a/" : "a-") + std::to_string(i);
    std::filesystem::create_hard_link(path + "/a/x", std::filesystem::path(path) / name);
    urls.insert(root + name);
  }
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(bucket.execute({kDelete, root + "a/x"}).ok());
  EXPECT_EQ(bucket.execute({kGet, root + "a/x"}).error().code, Code::kNotFound);
  EXPECT_THAT(bucket.list(root).value(), testing::ElementsAreArray(urls));
  EXPECT_THAT(bucket.list(root, root + "a/996").value(), testing::ElementsAre(root + "a/998"));
  EXPECT_THAT(bucket.list(root + "none/").value(), testing::IsEmpty());
  std::filesystem::remove_all(path);
}

TEST(Bucket, AmazonIsAddressedByHostUnlessTheNameHasDots) {
  S3Settings settings;
  settings.region = "eu-west-1";
  EXPECT_EQ(build_s3_request({kGet, "s3://b/k=1 +"}, settings).url,
            "https://b.s3.eu-west-1.amazonaws.com/k%3D1%20%2B");
  EXPECT_EQ(
      build_s3_request({kList, "s3://b.c/p/", {}, "", "t="}, settings).url,
      "https://s3.eu-west-1.amazonaws.com/b.c/?continuation-token=t%3D&list-type=2&prefix=p%2F");
}

TEST(Bucket, ErrorsAreTypedAndQuoteNoMessage) {
  const std::vector<std::tuple<long, std::string, Code>> cases = {
      {200, "InternalError", Code::kBusy},
      {503, "SlowDown", Code::kBusy},
      {409, "ConditionalRequestConflict", Code::kBusy},
      {412, "PreconditionFailed", Code::kConflict},
      {403, "RequestTimeTooSkewed", Code::kStale},
      {403, "AccessDenied", Code::kDenied},
      {404, "NoSuchBucket", Code::kIo},
      {404, "NoSuchKey", Code::kNotFound},
      {301, "PermanentRedirect", Code::kInvalidArgument}};
  for (const auto& [status, name, code] : cases) {
    const Error error =
        s3_reply(kCreate, status,
                 "<Error><Code>" + name + "</Code><Message>secret</Message></Error>")
            .error();
    EXPECT_EQ(error.code, code) << name;
    EXPECT_THAT(error.text, testing::Not(testing::HasSubstr("secret")));
  }
  EXPECT_FALSE(s3_reply(kPut, 200, "<html>Sign in</html>").ok());
}

TEST(Bucket, AListingIsWholeOrAnError) {
  std::mt19937 random(1);
  std::string keys;
  for (size_t count = 0; count < 100; ++count) {
    const std::string xml =
        "<ListBucketResult><IsTruncated>false</IsTruncated>" + keys + "</ListBucketResult>";
    EXPECT_THAT(
        s3_reply(kList, 200, xml)->urls,
        testing::AllOf(testing::SizeIs(count), testing::Each(testing::StartsWith("s3://b/p/&"))));
    EXPECT_FALSE(s3_reply(kList, 200, xml.substr(0, random() % xml.size())).ok());
    EXPECT_FALSE(s3_reply(kList, 200, "<!DOCTYPE x>" + xml).ok());
    keys += "<Contents><Key>p/&amp;" + std::to_string(100 + count) + "</Key></Contents>";
  }
  EXPECT_FALSE(
      s3_reply(kList, 200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")
          .ok());
}

TEST(Bucket, AMissingOrOldLibcurlIsAnError) {
  EXPECT_TRUE(curl_library().ok());
  const Error missing = load_curl_library("libcurl.so.none").error();
  EXPECT_EQ(missing.code, Code::kUnsupported);
  EXPECT_THAT(missing.text, testing::HasSubstr("install libcurl"));
  EXPECT_THAT(load_curl_library("libz.so.1").error().text, testing::HasSubstr("it has no curl_"));
}

TEST(Bucket, CredentialsAreThoseOfTheDefaultProfile) {
  const std::string keys = "aws_access_key_id = i # comment\n aws_secret_access_key=s= \n";
  const std::string other = "[other]\naws_session_token=t\n";
  const std::string last = other + "[default]\n" + keys + "#aws_session_token=t";
  for (const std::string& text : {keys, keys + other, last})
    EXPECT_EQ(parse_s3_credentials(text).value(), (S3Credentials{"i", "s=", ""}));
  for (const std::string& text : {std::string(), other + keys, keys + "aws_session_token=a\rb"})
    EXPECT_FALSE(parse_s3_credentials(text).ok());
}

}  // namespace
}  // namespace strandlog::store
