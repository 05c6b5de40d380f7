// The parts of the AWS SDK that backups and auto-join use. The build makes this module a file of its
// own, which a process reads only when it opens an `s3://` destination or looks up EC2 instances.
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { partition } from "@aws-sdk/core/client";
import { fromHttp } from "@aws-sdk/credential-provider-http";
import { fromIni } from "@aws-sdk/credential-provider-ini";
import { fromTokenFile } from "@aws-sdk/credential-provider-web-identity";
import { parseXML } from "@aws-sdk/xml-builder";
import { Sha256 } from "@smithy/core/checksum";
import { parseKnownFiles } from "@smithy/core/config";
import {
  fromInstanceMetadata,
  getInstanceMetadataEndpoint,
} from "@smithy/credential-provider-imds";
import { SignatureV4 } from "@smithy/signature-v4";

export const sdk = {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  Sha256,
  SignatureV4,
  UploadPartCommand,
  fromHttp,
  fromIni,
  fromInstanceMetadata,
  fromTokenFile,
  getInstanceMetadataEndpoint,
  parseKnownFiles,
  parseXML,
  partition,
};
