// The directory, and S3's protocol. tests/e2e/backup_s3.py has the rest.
#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>
#include <random>

#include "store/archive/s3_options.h"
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

TEST(Bucket, CredentialsFilesAreReadAsPeopleWriteThem) {
  std::mt19937 random(1);
  const auto any = [&](std::vector<std::string> forms) { return forms[random() % forms.size()]; };
  for (int i = 0; i < 200; ++i) {
    std::string text = any({"[prod]\n", "[profile prod]\r\n", "; a=b\n[ prod ] # c\n"});
    text += any({"aws_access_key_id = ", "export AWS_ACCESS_KEY_ID="});
    text += any({"i\n", "'i'\r\n", "\"i\" ; c\n"}) + "aws_secret_access_key=s#;";
    EXPECT_EQ(parse_s3_credentials(text, "prod").value(), (S3Credentials{"i", "s#;", ""})) << text;
    EXPECT_THAT(parse_s3_credentials(text).error().text,
                testing::HasSubstr("no profile [default]"));
  }
}

TEST(Bucket, NestedSettingsOfAProfileBelongToTheirService) {
  const std::string path = testing::TempDir() + "aws-config-" + std::to_string(getpid());
  const auto settings_of = [&](const std::string& text) {
    std::ofstream(path) << text;
    S3Settings settings = S3Settings::from(parse_options(s3_options(), {}).value()).value();
    std::filesystem::remove(path);
    return settings;
  };
  for (const char* name : {"AWS_PROFILE", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3",
                           "AWS_ENDPOINT_URL_STS", "AWS_REGION", "AWS_DEFAULT_REGION"})
    unsetenv(name);
  setenv("AWS_CONFIG_FILE", path.c_str(), 1);
  const std::string other = "sqs =\n  endpoint_url = http://sqs\n  region = r\n";
  const std::string services = "[services own]\ns3 =\n\tendpoint_url = http://s3\n" + other +
                               "sts=\n endpoint_url=http://sts\n";

  EXPECT_EQ(settings_of("[default]\n" + other).endpoint, "");
  EXPECT_EQ(settings_of("[default]\n" + other + "region = eu-west-1").region, "eu-west-1");
  EXPECT_EQ(settings_of("[default]\ns3 =\n  addressing_style = path").addressing, "path");
  EXPECT_EQ(settings_of("[default]\nendpoint_url = http://all\n" + services).endpoint,
            "http://all");
  const std::string chosen = services + "[default]\nendpoint_url = http://all\nservices = own\n";
  EXPECT_EQ(settings_of(chosen).endpoint, "http://s3");
  EXPECT_EQ(settings_of(chosen).token_service, "http://sts");
  EXPECT_EQ(settings_of(chosen + "ignore_configured_endpoint_urls = true").endpoint, "");

  std::ofstream(path) << chosen << "# gr\xfcn\n";
  EXPECT_FALSE(S3Settings::from(parse_options(s3_options(), {}).value()).ok())
      << "without the file, requests would go to Amazon";
  std::filesystem::remove(path);
  unsetenv("AWS_CONFIG_FILE");
}

TEST(Bucket, SettingsChooseTheAddressAndTheEncryption) {
  S3Settings settings;
  settings.region = "cn-north-1";
  settings.addressing = "path";
  const auto request = [&](auto kind) { return build_s3_request({kind, "s3://b/k"}, settings); };
  EXPECT_EQ(request(kGet).url, "https://s3.cn-north-1.amazonaws.com.cn/b/k");
  settings.endpoint = "https://host:9/base";
  settings.addressing = "virtual";
  EXPECT_EQ(request(kGet).url, "https://b.host:9/base/k");
  settings.encryption = "aws:kms";
  settings.kms_key = "key";
  EXPECT_EQ(request(kCreate).headers["x-amz-server-side-encryption"], "aws:kms");
  EXPECT_EQ(request(kPut).headers["x-amz-server-side-encryption-aws-kms-key-id"], "key");
  EXPECT_FALSE(request(kGet).headers.contains("x-amz-server-side-encryption"));
}

TEST(Bucket, AContainersTokenCrossesNoNetworkInTheClear) {
  for (const char* url : {"https://agent.example/x", "http://127.0.0.1:80/x", "http://[::1]"})
    EXPECT_TRUE(is_container_url_allowed(url)) << url;
  for (const char* url : {"", "http://agent.example/", "http://127.0.0.1.example/",
                          "http://localhost:80@agent.example/"})
    EXPECT_FALSE(is_container_url_allowed(url)) << url;
}

}  // namespace
}  // namespace strandlog::store
