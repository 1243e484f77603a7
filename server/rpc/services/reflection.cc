// gRPC's reflection service, from the descriptors that are compiled in: tools like grpcurl need no .proto files.
// Version v1alpha has the same messages under another name.
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <deque>
#include <set>
#include <string>
#include <utility>

#include "api/auth.pb.h"
#include "api/clients.pb.h"
#include "api/election.pb.h"
#include "api/health.pb.h"
#include "api/lock.pb.h"
#include "api/once.pb.h"
#include "api/reflection.pb.h"
#include "api/reflection_v1alpha.pb.h"
#include "api/services.pb.h"
#include "rpc/services/context.h"

namespace rpc {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;

constexpr size_t kAnswersWaitingMax = 64;  // of one stream; more requests stay in its socket

const DescriptorPool& pool() { return *DescriptorPool::generated_pool(); }

// The files of the services that clients may call.
std::vector<const FileDescriptor*> service_files() {
  return {etcdserverpb::RangeStreamResponse::descriptor()->file(),
          etcdserverpb::AuthEnableRequest::descriptor()->file(),
          conclavepb::WriteRequest::descriptor()->file(),
          conclavepb::ClientListRequest::descriptor()->file(),
          v3lockpb::LockRequest::descriptor()->file(),
          v3electionpb::LeaderRequest::descriptor()->file(),
          grpc::health::v1::HealthCheckRequest::descriptor()->file(),
          grpc::reflection::v1::ServerReflectionRequest::descriptor()->file(),
          grpc::reflection::v1alpha::ServerReflectionRequest::descriptor()->file()};
}

template <class Request, class Response>
class Reflection final : public http::StreamHandler {
 public:
  explicit Reflection(std::shared_ptr<http::ServerStream> stream) : stream_(std::move(stream)) {}

  bool may_receive() override { return answers_.size() < kAnswersWaitingMax; }
  void on_message(http::MessagePtr message) override {
    const auto& request = static_cast<const Request&>(*message);
    Response& response = answers_.emplace_back();
    response.set_valid_host(request.host());
    *response.mutable_original_request() = request;
    answer(request, response);
  }
  void on_half_close() override { half_closed_ = true; }
  void pull(http::Sink& sink) override {
    const bool was_full = answers_.size() >= kAnswersWaitingMax;
    while (!answers_.empty() && !sink.full()) {
      sink.send(answers_.front());
      answers_.pop_front();
    }
    if (was_full && answers_.size() < kAnswersWaitingMax) stream_->wake();  // takes requests again
    if (half_closed_ && answers_.empty()) stream_->finish({});
  }

 private:
  static void answer(const Request& request, Response& response) {
    switch (request.message_request_case()) {
      case Request::kFileByFilename:
        return add_file(pool().FindFileByName(request.file_by_filename()), request.file_by_filename(), response);
      case Request::kFileContainingSymbol:
        return add_file(pool().FindFileContainingSymbol(request.file_containing_symbol()),
                        request.file_containing_symbol(), response);
      case Request::kFileContainingExtension:  // proto3 has none
        return refuse(Code::kNotFound, request.file_containing_extension().containing_type(), response);
      case Request::kAllExtensionNumbersOfType: {
        const std::string& type = request.all_extension_numbers_of_type();
        if (pool().FindMessageTypeByName(type) == nullptr) return refuse(Code::kNotFound, type, response);
        response.mutable_all_extension_numbers_response()->set_base_type_name(type);
        return;
      }
      case Request::kListServices:
        for (const FileDescriptor* file : service_files()) {
          for (int i = 0; i < file->service_count(); ++i) {
            response.mutable_list_services_response()->add_service()->set_name(file->service(i)->full_name());
          }
        }
        return;
      case Request::MESSAGE_REQUEST_NOT_SET:
        return refuse(Code::kInvalidArgument, "empty reflection request", response);
    }
  }

  // With what it imports: a client needs all of it to understand the file.
  static void add_file(const FileDescriptor* file, const std::string& asked, Response& response) {
    if (file == nullptr) return refuse(Code::kNotFound, asked, response);
    std::set<const FileDescriptor*> added;
    add(file, added, response);
  }
  static void add(const FileDescriptor* file, std::set<const FileDescriptor*>& added, Response& response) {
    if (!added.insert(file).second) return;
    google::protobuf::FileDescriptorProto proto;
    file->CopyTo(&proto);
    file->CopyJsonNameTo(&proto);
    response.mutable_file_descriptor_response()->add_file_descriptor_proto(proto.SerializeAsString());
    for (int i = 0; i < file->dependency_count(); ++i) add(file->dependency(i), added, response);
  }

  static void refuse(Code code, const std::string& what, Response& response) {
    response.mutable_error_response()->set_error_code(static_cast<int32_t>(code));
    response.mutable_error_response()->set_error_message(code == Code::kNotFound ? "not found: " + what : what);
  }

  const std::shared_ptr<http::ServerStream> stream_;
  std::deque<Response> answers_;
  bool half_closed_ = false;
};

template <class Request, class Response>
void add(http::Router& router) {
  const std::string service(Request::descriptor()->file()->service(0)->full_name());
  router.stream({.name = "/" + service + "/ServerReflectionInfo",
                 .paths = {},
                 .request = &Request::default_instance(),
                 .open = [](http::StreamStart start) -> Result<std::unique_ptr<http::StreamHandler>> {
                   return std::make_unique<Reflection<Request, Response>>(std::move(start.stream));
                 }});
}

}  // namespace

void add_reflection(http::Router& router) {
  add<grpc::reflection::v1::ServerReflectionRequest, grpc::reflection::v1::ServerReflectionResponse>(router);
  add<grpc::reflection::v1alpha::ServerReflectionRequest, grpc::reflection::v1alpha::ServerReflectionResponse>(router);
}

}  // namespace rpc
