#include "snapshot/writer.h"

#include "base/check.h"
#include "base/crc32c.h"
#include "snapshot/bulk_file.h"

namespace snapshot {

Writer::Writer(std::unique_ptr<File> file, Output output)
    : file_(std::move(file)), output_(std::move(output)), chunk_(kChunkHeaderBytes, '\0') {}

Result<std::unique_ptr<Writer>> Writer::create(Disk& disk, const std::string& path, const Manifest& manifest) {
  TRY_ASSIGN(auto file, open_bulk_file(disk, path, OpenMode::kCreate));
  TRY(file->truncate(0));
  std::unique_ptr<Writer> writer(new Writer(std::move(file), nullptr));
  TRY(writer->begin(manifest));
  return writer;
}

Result<std::unique_ptr<Writer>> Writer::stream(Output output, const Manifest& manifest) {
  std::unique_ptr<Writer> writer(new Writer(nullptr, std::move(output)));
  TRY(writer->begin(manifest));
  return writer;
}

Status Writer::begin(const Manifest& manifest) {
  if (manifest.membership.size() > kBlobBytesMax) {
    return fail(
        Code::kFailedPrecondition,
        "the member list exceeds a snapshot's limit of 1 MiB; shorten the peer URLs with `conclavectl member update`");
  }
  Bytes header;
  encode(Header{.format = manifest.format(), .oldest_reader = manifest.format()}, header);
  TRY(write(as_bytes(header)));
  encode(manifest, chunk_);
  return flush();
}

void Writer::begin_entry(ChunkType type) {
  CHECK(!full(), chunk_.size());
  CHECK(type_ == type || chunk_.size() == kChunkHeaderBytes, chunk_.size());
  type_ = type;
}

void Writer::add(const Lease& lease) {
  begin_entry(ChunkType::kLeases);
  CHECK(lease.id > last_lease_, lease.id, last_lease_.value_or(0));
  CHECK(counts_.rows == 0, counts_.rows);
  last_lease_ = lease.id;
  ++counts_.leases;
  encode(lease, chunk_);
}

void Writer::add(const Row& row) {
  begin_entry(ChunkType::kRows);
  CHECK(row.id > last_row_, row.id, last_row_.value_or(0));
  last_row_ = row.id;
  ++counts_.rows;
  encode(row, chunk_);
}

Status Writer::flush() {
  if (chunk_.size() == kChunkHeaderBytes) return {};
  finish_chunk(type_, static_cast<uint32_t>(counts_.chunks++), chunk_);
  TRY(write(as_bytes(chunk_)));
  chunk_.resize(kChunkHeaderBytes);
  return {};
}

Status Writer::finish() {
  TRY(flush());
  Bytes trailer;
  encode(Trailer{.file_bytes = offset_ + kTrailerBytes, .counts = counts_, .crc = crc_}, trailer);
  TRY(write(as_bytes(trailer)));
  return file_ ? file_->sync() : Status();
}

Status Writer::write(BytesView bytes) {
  TRY(file_ ? file_->write(offset_, bytes) : output_(bytes));
  crc_ = crc32c(bytes, crc_);
  offset_ += bytes.size();
  return {};
}

}  // namespace snapshot
