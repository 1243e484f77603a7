"""The peculiarities of S3 providers and of STS, on models that listen on the loopback address."""
import queue
import unittest
from datetime import UTC, datetime, timedelta, timezone
from urllib.parse import parse_qsl

from backup_case import BackupCase
from ctl_harness import TIMEOUT
from s3_model import Bucket
from s3_proxy import proxy
from server import b64

SSE, KMS_KEY = "x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id"


class BucketCase(BackupCase):
    def setUp(self):
        super().setUp()
        self.bucket = Bucket()
        self.environment |= {"AWS_ENDPOINT_URL": self.enterContext(proxy(0, lambda request: self.bucket.serve(request))),
                             "CONCLAVE_BACKUP_LOCATION": "s3://backups/conclave"} | self.credentials()
        self.member = self.start_member()

    def credentials(self):
        return {"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"}

    def stored(self):
        return [key.removeprefix("conclave/") for key in self.bucket.objects if key.endswith(".snap")]


class Providers(BucketCase):
    def save_whole_and_in_parts(self, *options):
        self.fetch(self.save(*options))
        for number in range(9):
            self.assertEqual(self.member.post("/v3/kv/put", {"key": b64(str(number)), "value": b64("x" * 1_000_000)}, timeout=60)[0], 200)
        self.fetch(self.save(*options))
        self.assertEqual(len(self.bucket.objects), 6)

    def test_a_condition_that_is_refused_with_400(self):
        self.bucket.policy = lambda request: (400, "NotImplemented") if request.headers["If-None-Match"] else None
        self.save_whole_and_in_parts()

    def test_lagging_listings_without_the_permission_to_read(self):
        self.bucket.lag = 2
        self.bucket.policy = lambda request: (403, "AccessDenied") if request.command == "HEAD" else None
        self.save()
        self.assertEqual([self.save("--keep=1")], self.stored())

    def test_listings_that_lag_for_longer_than_the_job_runs(self):
        self.bucket.lag = 1000
        self.fetch(self.save())
        self.bucket.unlisted.clear()
        self.assertEqual([self.save("--keep=1")], self.stored())
        self.assertEqual(len(self.bucket.objects), 3)

    def test_a_lost_response_with_lagging_listings(self):
        def lose_the_first_response(request):
            if request.command == "PUT" and not self.bucket.objects:
                request.respond = lambda *_: None
            return (403, "AccessDenied") if request.command == "HEAD" else None

        self.bucket.lag, self.bucket.policy = 2, lose_the_first_response
        self.assertEqual([self.save()], self.stored())

    def test_a_policy_that_demands_server_side_encryption(self):
        def policy(request):
            sent = (request.headers[SSE], request.headers[KMS_KEY])
            if request.path.endswith("?uploads=") or (request.command == "PUT" and "?" not in request.path):
                return None if sent == demanded else (403, "AccessDenied")
            return (400, "InvalidArgument") if any(sent) else None

        key = "arn:aws:kms:eu-west-1:111122223333:alias/Backups"
        demanded, self.bucket.policy = ("aws:kms", key), policy
        self.assertIn("set --s3-sse and --s3-sse-kms-key", self.ctl.fails(1, "backup", "run"))
        self.save_whole_and_in_parts("--s3-sse-kms-key", f" {key}\r\n")
        demanded = ("AES256", None)
        self.save(ctl=self.client([self.member], CONCLAVE_BACKUP_S3_SSE="aes256"))
        for code, message, *options in ((4, "AES256, aws:kms", "--s3-sse=SSE-C"),
                                        (128, "needs --s3-sse aws:kms", "--s3-sse=AES256", "--s3-sse-kms-key=a"),
                                        (128, "of one key", "--s3-sse-kms-key=a\nb"),
                                        (128, "use --recipient", "--s3-sse=AES256", "--location", self.location)):
            self.assertIn(message, self.ctl.fails(code, "backup", "run", *options))

    def test_a_bucket_with_encrypted_backups_gets_no_plain_text(self):
        self.save("--recipient", self.new_key()[0])
        self.assertIn("cannot save an unencrypted backup", self.ctl.fails(128, "backup", "run"))
        self.assertEqual(self.stored(), [])

    def test_advice_names_the_cause(self):
        for code, advice in (("SecondLevelDomainForbidden", "set --s3-addressing virtual"),
                             ("PathStyleDomainForbidden", "set --s3-addressing virtual"),
                             ("KMS.DisabledException", "permissions on the KMS key")):
            self.bucket.policy = lambda _, code=code: (403, code)
            error = self.ctl.fails(1, "backup", "run")
            self.assertIn(advice, error)
            self.assertNotIn("credentials", error)

    def test_the_bucket_of_a_ceph_tenant(self):
        for self.bucket.name in ("team_1:backups", ":backups"):
            location = f"--location=s3://{self.bucket.name}/conclave"
            self.fetch(self.save(location), location)
        self.assertIn("TENANT:BUCKET needs", self.ctl.fails(128, "backup", "list", location, "--s3-addressing=virtual"))

    def test_doctor_reports_failing_retention_until_it_succeeds(self):
        self.save()
        self.bucket.policy = lambda request: (403, "AccessDenied") if request.command == "DELETE" else None
        for runs in ("run", "2 runs"):
            self.assertIn("retention failed", self.ctl.fails(8, "backup", "run", "--keep=1"))
            self.assertEqual(self.warnings(), [f"job default: retention did not complete in the last {runs}"])
        self.bucket.policy = lambda _: None
        self.assertEqual([self.save("--keep=1")], self.stored())
        self.assertEqual(self.warnings(), [])


class WebIdentity(BucketCase):
    ROLE = "arn:aws:iam::111122223333:role/backup+1"

    def credentials(self):
        self.token, self.calls, self.refusals, self.lifetime = self.scratch / "token", [], [], 3600
        self.format_time = lambda time: time.strftime("%Y-%m-%dT%H:%M:%S.123Z")
        self.token.write_text("\ufefffirst.token+/=\r\n")
        return {"AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token), "AWS_ROLE_ARN": self.ROLE,
                "AWS_ENDPOINT_URL_STS": self.enterContext(proxy(0, lambda request: self.sts(request)))}

    def sts(self, request):
        self.calls.append(dict(parse_qsl(request.read().decode())))
        if request.headers["Authorization"] or request.headers["Content-Type"] != "application/x-www-form-urlencoded":
            self.refusals.append((400, "InvalidAction"))
        if self.refusals:
            status, code = self.refusals.pop(0)
            return request.respond(status, f"<ErrorResponse><Error><Code>{code}</Code></Error></ErrorResponse>".encode())
        key = f"key{len(self.calls)}"
        self.bucket.secrets = {(key, "session+/="): "temporary"}
        expiration = self.format_time(datetime.now(UTC) + timedelta(seconds=self.lifetime))
        return request.respond(200, f"""<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
            <AssumeRoleWithWebIdentityResult><Credentials><SessionToken>session+/=</SessionToken><AccessKeyId>{key}</AccessKeyId>
            <SecretAccessKey>temporary</SecretAccessKey><Expiration>{expiration}</Expiration></Credentials>
            </AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>""".encode())

    def test_one_exchange_serves_a_run(self):
        name = self.save()
        self.assertEqual(self.calls, [{"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": self.ROLE,
                                       "RoleSessionName": "conclavectl", "WebIdentityToken": "first.token+/="}])
        self.fetch(name)

    def test_expired_credentials_are_renewed_with_the_current_token(self):
        self.lifetime = 0
        self.bucket.policy = lambda _: self.token.write_text("second") and None
        self.save()
        self.assertEqual([call["WebIdentityToken"] for call in self.calls[:2]], ["first.token+/=", "second"])

    def test_the_expiration_in_each_time_zone_and_notation(self):
        self.bucket.policy = lambda _: requests.append(len(self.calls))
        for hours, notation in ((2, "%:z"), (-5, "%:z"), (-5.5, ".%f%:z"), (-5.5, "%z"), (0, "Z"), (0, ".123456789Z"), (0, "")):
            zone = timezone(timedelta(hours=hours))
            self.format_time = lambda time, zone=zone, notation=notation: time.astimezone(zone).strftime(f"%FT%T{notation}")
            for self.lifetime in (1200, 0):
                with self.subTest(hours=hours, notation=notation, lifetime=self.lifetime):
                    requests, self.calls = [], []
                    self.save()
                    self.assertEqual(len(self.calls), 1 if self.lifetime else len(requests))

    def test_a_malformed_expiration_is_refused(self):
        self.format_time = lambda time: time.strftime("%FT%T CEST")
        self.assertIn("no credentials with an expiration time", self.ctl.fails(1, "backup", "list"))

    def test_credentials_that_s3_reports_as_expired_are_renewed(self):
        for code in ("ExpiredToken", "TokenRefreshRequired"):
            self.calls = []
            self.bucket.policy = lambda request, code=code: (400, code) if request.command == "PUT" and len(self.calls) == 1 else None
            self.assertIn(self.save(), self.stored())
            self.assertEqual(len(self.calls), 2)

    def test_renewals_after_expired_token_are_limited(self):
        self.bucket.policy = lambda _: (400, "ExpiredToken")
        self.assertIn("400, ExpiredToken", self.ctl.fails(1, "backup", "list"))
        self.assertEqual(len(self.calls), 6)

    def first_tunnel(self, **variables):
        """Returns the first HTTPS server that the client requests from a proxy, which connects to none."""
        hosts = queue.SimpleQueue()
        url = self.enterContext(proxy(0, lambda request: hosts.put(request.path)))
        ctl = self.client(https_proxy=url, no_proxy="127.0.0.1", AWS_ENDPOINT_URL="", AWS_ENDPOINT_URL_STS="", **variables)
        job = ctl.start(self, "backup", "list")
        host = hosts.get(timeout=TIMEOUT)
        job.kill()
        return host

    def test_the_domain_of_each_partition(self):
        for region, domain in (("eu-west-1", "amazonaws.com"), ("us-gov-west-1", "amazonaws.com"), ("cn-north-1", "amazonaws.com.cn"),
                               ("eusc-de-east-1", "amazonaws.eu"), ("eu-isoe-west-1", "cloud.adc-e.uk"), ("us-iso-east-1", "c2s.ic.gov"),
                               ("us-isob-east-1", "sc2s.sgov.gov"), ("us-isof-south-1", "csp.hci.ic.gov")):
            with self.subTest(region):
                self.assertEqual(self.first_tunnel(AWS_REGION=region), f"sts.{region}.{domain}:443")
                self.assertEqual(self.first_tunnel(AWS_REGION=region, **super().credentials()), f"backups.s3.{region}.{domain}:443")

    def test_the_token_goes_to_sts_despite_an_s3_endpoint(self):
        self.assertEqual(self.first_tunnel(AWS_ENDPOINT_URL_S3=self.environment["AWS_ENDPOINT_URL"]), "sts.us-east-1.amazonaws.com:443")

    def test_failures(self):
        self.refusals += [(400, "IDPCommunicationError"), (503, "ServiceUnavailable")]
        self.assertEqual(self.names(), [])
        self.refusals.append((403, "AccessDenied"))
        error = self.ctl.fails(1, "backup", "list")
        self.assertRegex(error, "AssumeRoleWithWebIdentity failed: .* 403, AccessDenied.*trust policy")
        self.assertNotIn("first.token", error)
        self.assertIn("needs AWS_ROLE_ARN", self.client(AWS_ROLE_ARN="").fails(128, "backup", "list"))
        self.token.write_text("\n")
        self.assertIn(f"{self.token} is empty", self.ctl.fails(1, "backup", "list"))
        self.assertEqual(len(self.calls), 4)

    def test_access_keys_take_precedence(self):
        path = self.scratch / "credentials"
        path.write_text("[default]\naws_access_key_id=key\naws_secret_access_key=secret\nrole_arn=other")
        self.client(**super().credentials())("backup", "list")
        self.assertIn("role_arn, which is not supported; using its access keys",
                      self.client(AWS_SHARED_CREDENTIALS_FILE=str(path)).run("backup", "list").stderr)
        self.assertEqual(self.calls, [])

    def test_unsupported_kinds_are_refused_by_name(self):
        ctl = self.client(AWS_WEB_IDENTITY_TOKEN_FILE="", AWS_PROFILE="ops")
        (self.scratch / ".aws").mkdir()
        for file, section in (("config", "profile ops"), ("credentials", "ops")):
            for key in ("role_arn", "credential_source", "credential_process", "sso_session", "sso_start_url", "web_identity_token_file"):
                (self.scratch / ".aws" / file).write_text(f"[default]\r\nrole_arn=a\r\n[{section}]\r\n{key.upper()} = value\r\n")
                self.assertIn(f"{file} uses {key}, which is not supported", ctl.fails(4, "backup", "list"))
            (self.scratch / ".aws" / file).unlink()
        ctl.env["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = self.environment["AWS_ENDPOINT_URL_STS"]
        self.assertIn("EKS Pod Identity", ctl.fails(4, "backup", "list"))
        self.assertEqual(self.calls, [])


if __name__ == "__main__":
    unittest.main()
