// Upload and download. Both keep the bytes exactly.
import { useRef } from "preact/hooks";
import type { Content } from "../api/types";
import { bytesOf, contentOfBytes } from "../text/content";
import { formatBytes } from "../text/format";
import { visible } from "../text/visible";
import { Button } from "./controls";

const DOWNLOAD_START_MS = 60_000;

export const baseName = (name: string): string => name.slice(name.lastIndexOf("/") + 1);

export function DownloadButton({ name, content }: { name: string; content: Content }) {
  const download = () => {
    const link = document.createElement("a");
    link.href = URL.createObjectURL(new Blob([bytesOf(content).slice()], { type: "application/octet-stream" }));
    link.download = baseName(name) || "value";
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_START_MS);
  };
  return (
    <Button kind="small" label={`Download ${visible(name)}`} onClick={download}>
      Download
    </Button>
  );
}

export async function readFile(file: File, maxBytes: number): Promise<Content> {
  if (file.size > maxBytes) throw new Error(`The file ${file.name} is larger than ${formatBytes(maxBytes)}.`);
  return contentOfBytes(new Uint8Array(await file.arrayBuffer()));
}

interface UploadButtonProps {
  kind?: "small";
  multiple?: boolean;
  onFiles: (files: [File, ...File[]]) => void;
}

export function UploadButton({ kind, multiple, onFiles }: UploadButtonProps) {
  const input = useRef<HTMLInputElement>(null);
  const take = (chooser: HTMLInputElement) => {
    const [first, ...others] = Array.from(chooser.files ?? []);
    chooser.value = ""; // Otherwise, choosing the same file again is not a change.
    if (first) onFiles([first, ...others]);
  };
  return (
    <>
      <Button kind={kind} onClick={() => input.current?.click()}>
        {multiple ? "Upload files" : "Upload file"}
      </Button>
      <input ref={input} type="file" hidden multiple={multiple} onChange={(event) => take(event.currentTarget)} />
    </>
  );
}
