#include "client/secrets.h"

#include <array>
#include <cerrno>
#include <fstream>
#include <utility>

#include "runtime/classic_locale.h"
#include "runtime/exhaustion.h"
#include "runtime/platform.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kLookEvery{2};
constexpr std::size_t kSecretFileBytesMax = 4 << 20;

Status read(const char* option, const std::string& path, std::string& into) {
  if (path.empty()) return {};
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  std::string text;
  for (std::array<char, 4096> piece{}; file && text.size() <= kSecretFileBytesMax;) {
    text.append(piece.data(), static_cast<std::size_t>(file.read(piece.data(), piece.size()).gcount()));
  }
  if (text.size() > kSecretFileBytesMax)
    return fail(Code::kInvalidArgument, std::string(option) + ": " + path + " exceeds the limit of 4 MiB");
  if (!file.bad() && !text.empty()) {
    into = std::move(text);
    return {};
  }
  const int error = errno;
  const std::string why = error != 0 ? errno_text(error) : "it is empty";
  return fail(out_of_descriptors(error) ? Code::kResourceExhausted : Code::kInvalidArgument,
              std::string(option) + ": cannot read " + path + ": " + why);
}

// Parsing costs as much as a handshake, so texts that equal `in_use` are not checked again.
Result<TlsTexts> read_tls(const TlsOptions& files, const TlsTexts* in_use) {
  TlsTexts texts;
  if (auto done = read("tls.ca_file", files.ca_file, texts.ca); !done) return fail(std::move(done.error()));
  if (auto done = read("tls.cert_file", files.cert_file, texts.certificate); !done)
    return fail(std::move(done.error()));
  if (auto done = read("tls.key_file", files.key_file, texts.key); !done) return fail(std::move(done.error()));
  if (in_use != nullptr && texts == *in_use) return texts;
  if (auto usable = check(texts); !usable) return fail(std::move(usable.error()));
  return texts;
}

Result<std::string> read_password(const std::string& path) {
  std::string text;
  if (auto done = read("password_file", path, text); !done) return fail(std::move(done.error()));
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);  // a byte order mark
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.pop_back();
  return text;
}

}  // namespace

Result<std::shared_ptr<Secrets>> Secrets::open(const ClientOptions& options) {
  auto secrets = std::make_shared<Secrets>(options);
  auto texts = read_tls(options.tls, nullptr);
  if (!texts) return fail(std::move(texts.error()));
  secrets->tls_ = std::make_shared<const TlsTexts>(std::move(*texts));
  if (!options.password_file.empty()) {
    auto password = read_password(options.password_file);
    if (!password) return fail(std::move(password.error()));
    secrets->password_ = std::move(*password);
  }
  const bool tls_files = !options.tls.ca_file.empty() || !options.tls.cert_file.empty();
  if (tls_files || !options.password_file.empty()) secrets->loop_ = platform().start_loop("conclave-files");
  if (tls_files) secrets->look_later();
  return secrets;
}

Secrets::Secrets(const ClientOptions& options)
    : files_(options.tls), password_file_(options.password_file), password_(options.password) {}

std::shared_ptr<const TlsTexts> Secrets::tls() const {
  std::scoped_lock lock(mutex_);
  return tls_;
}

void Secrets::password(std::function<void(const std::string&)> then) {
  if (password_file_.empty()) return then(password_);
  loop_->post([weak = weak_from_this(), then = std::move(then)] {
    const auto self = weak.lock();
    if (!self) return;
    auto now = read_password(self->password_file_);
    if (now) {
      self->password_ = std::move(*now);  // used on this thread only from here on
    } else {
      self->problem(now.error().message);
    }
    then(self->password_);
  });
}

void Secrets::set_reporter(std::function<void(LogLevel, std::string)> report) {
  std::scoped_lock lock(mutex_);
  report_ = std::move(report);
}

void Secrets::stop() {
  if (loop_) loop_->stop();
}

void Secrets::look_later() { loop_->at(after(kLookEvery), weak_call(this, &Secrets::look)); }

void Secrets::look() {
  auto texts = read_tls(files_, tls().get());
  if (!texts) {
    problem(texts.error().message + "; the certificates read before stay in use");
  } else if (*texts != *tls()) {
    last_problem_.clear();
    std::unique_lock lock(mutex_);
    tls_ = std::make_shared<const TlsTexts>(std::move(*texts));
    const auto report = report_;
    lock.unlock();
    if (report) report(LogLevel::kInfo, "tls: the files have changed; new connections use them");
  }
  look_later();
}

void Secrets::problem(const std::string& text) {
  if (text == last_problem_) return;
  last_problem_ = text;
  std::unique_lock lock(mutex_);
  const auto report = report_;
  lock.unlock();
  if (report) report(LogLevel::kWarning, text);
}

}  // namespace conclave::inline v1::internal
