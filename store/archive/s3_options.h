// The settings for S3. The broker and the `backup` commands share them.
#pragma once

#include "base/options.h"

namespace strandlog::store {

inline OptionTable s3_options() {
  return {
      {.name = "archive.s3.endpoint",
       .unit = "URL",
       .help = "the S3 server, such as https://minio.example:9000 (default: AWS_ENDPOINT_URL, or "
               "Amazon S3)"},
      {.name = "archive.s3.region",
       .help = "the bucket's region (default: AWS_REGION, or us-east-1)"},
      {.name = "archive.s3.credentials.file",
       .unit = "FILE",
       .help =
           "a file with aws_access_key_id and aws_secret_access_key; changes apply within a second "
           "(default: the sources that the AWS SDKs use)"},
      {.name = "archive.s3.profile",
       .help =
           "the profile in the credentials file or in ~/.aws (default: AWS_PROFILE, or default)"},
      {.name = "archive.s3.ca.file",
       .unit = "FILE",
       .help = "more certificate authorities to trust for the S3 server, in PEM (default: "
               "AWS_CA_BUNDLE)"},
      {.name = "archive.s3.metadata.url",
       .unit = "URL",
       .help = "the instance metadata service to ask, before ~/.aws and container agents (default: "
               "that of EC2, unless an endpoint is set)"},
      {.name = "archive.s3.addressing",
       .type = OptionType::kChoice,
       .fallback = "auto",
       .choices = {"auto", "path", "virtual"},
       .help = "whether requests name the bucket in the path or in the host name; auto uses the "
               "host name only for Amazon S3"},
      {.name = "archive.s3.encryption",
       .type = OptionType::kChoice,
       .choices = {"aes256", "aws:kms", "aws:kms:dsse"},
       .help = "the server-side encryption that uploads ask for (default: the bucket's)"},
      {.name = "archive.s3.kms.key.id",
       .help = "the KMS key for uploads, which implies aws:kms (default: the bucket's)"},
  };
}

}  // namespace strandlog::store
