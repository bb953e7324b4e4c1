# SPDX-License-Identifier: MIT
"""certificates.py -- makes certificates for tests, good and bad, without any code of decree.

    ca = Authority(tmp_path, "ca")                          # ca.cert and ca.key are paths, as strings
    server = ca.issue("server")                             # for localhost, 127.0.0.1 and ::1
    alice = ca.issue("alice", hosts=[], usage=["client"])
    old = ca.issue("old", days=(-10, -1))
    chained = ca.intermediate("sub").issue("deep")          # the file holds the intermediate too
    crl = ca.crl("revoked", [alice])

Files are replaced atomically, so issuing a name again renews it under a running server.
"""
import datetime
import ipaddress
import os
import ssl

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

LOCAL_HOSTS = ("localhost", "127.0.0.1", "::1")
USAGES = {"server": ExtendedKeyUsageOID.SERVER_AUTH, "client": ExtendedKeyUsageOID.CLIENT_AUTH}


def replace(path, data):
    """Writes a file atomically, and returns its path."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(os.open(f"{path}.new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
        file.write(data)
    os.replace(f"{path}.new", path)
    return str(path)


def bundle(path, *pairs):
    """Writes a file with several certificates, and returns its path."""
    return replace(path, b"".join(pair.certificate.public_bytes(Encoding.PEM) for pair in pairs))


def client_context(ca, pair=None):
    """Returns a context of Python's ssl module that trusts `ca`, checks strictly, and presents the certificate `pair`."""
    context = ssl.create_default_context(cafile=ca.cert)
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    if pair:
        context.load_cert_chain(pair.cert, pair.key)
    return context


def in_days(days):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)


def alternative_name(host):
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def subject_of(common_name):
    names = [common_name] if isinstance(common_name, str) else common_name
    return x509.Name([x509.NameAttribute(NameOID.ORGANIZATION_NAME, "tests"),
                      *(x509.NameAttribute(NameOID.COMMON_NAME, name) for name in names if name)])


def key_usage(is_ca):
    return x509.KeyUsage(digital_signature=True, key_cert_sign=is_ca, crl_sign=is_ca, content_commitment=False,
                         key_encipherment=False, data_encipherment=False, key_agreement=False, encipher_only=False,
                         decipher_only=False)


class Pair:
    """The files FOLDER/NAME.pem (cert) and FOLDER/NAME-key.pem (key); self-signed if there is no issuer.

    common_name is name by default; "" leaves it out, and a list gives several. Empty hosts or usage leave out their extension.
    days are the start and the end of the validity, counted from now.
    """

    def __init__(self, folder, name, *, issuer=None, common_name=None, hosts=LOCAL_HOSTS, usage=("server", "client"),
                 days=(-1, 365), is_ca=False, key_ids=True, private_key=None):
        self.folder = folder
        self.private_key = private_key or ec.generate_private_key(ec.SECP256R1())
        self.subject = subject_of(name if common_name is None else common_name)
        signer, public_key = issuer or self, self.private_key.public_key()
        builder = x509.CertificateBuilder().subject_name(self.subject).issuer_name(signer.subject).public_key(public_key)
        builder = builder.serial_number(x509.random_serial_number())
        builder = builder.not_valid_before(in_days(days[0])).not_valid_after(in_days(days[1]))
        builder = builder.add_extension(x509.BasicConstraints(is_ca, None), True).add_extension(key_usage(is_ca), True)
        if key_ids:
            builder = builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(public_key), False)
            builder = builder.add_extension(signer.key_id(), False)
        if hosts:
            builder = builder.add_extension(x509.SubjectAlternativeName([alternative_name(host) for host in hosts]), False)
        if usage:
            builder = builder.add_extension(x509.ExtendedKeyUsage([USAGES[word] for word in usage]), False)
        self.certificate = builder.sign(signer.private_key, hashes.SHA256())
        self.chain = [self, *issuer.chain] if issuer else []  # The chain leaves out the root certificate.
        self.key = replace(os.path.join(folder, f"{name}-key.pem"),
                           self.private_key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
        self.cert = bundle(os.path.join(folder, f"{name}.pem"), *(self.chain or [self]))

    def key_id(self):
        return x509.AuthorityKeyIdentifier.from_issuer_public_key(self.private_key.public_key())


class Authority(Pair):
    def __init__(self, folder, name="ca", *, days=(-30, 3650), **options):
        super().__init__(folder, name, hosts=(), usage=(), days=days, is_ca=True, **options)

    def issue(self, name, *, folder=None, **options):
        return Pair(folder or self.folder, name, issuer=self, **options)

    def intermediate(self, name, **options):
        return Authority(self.folder, name, issuer=self, **options)

    def crl(self, name, revoked=(), *, der=True, days=365):
        """Writes FOLDER/NAME.crl, and returns its path."""
        builder = x509.CertificateRevocationListBuilder().issuer_name(self.subject).add_extension(self.key_id(), False)
        builder = builder.last_update(in_days(min(days, 0) - 1)).next_update(in_days(days))
        for pair in revoked:
            entry = x509.RevokedCertificateBuilder().serial_number(pair.certificate.serial_number).revocation_date(in_days(-1))
            builder = builder.add_revoked_certificate(entry.build())
        data = builder.sign(self.private_key, hashes.SHA256()).public_bytes(Encoding.DER if der else Encoding.PEM)
        return replace(os.path.join(self.folder, f"{name}.crl"), data)
