import { useState } from "preact/hooks";
import type { Content } from "../../api/types";
import { markEncrypted } from "../../text/content";
import { plural } from "../../text/format";
import { visible } from "../../text/visible";
import { Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { baseName, readFile } from "../../ui/files";
import { type DraftValue, MAX_CONFIG_BYTES } from "./draft";

interface UploadDialogProps {
  files: File[];
  values: DraftValue[];
  onEdit: (name: string, content: Content) => void;
  onClose: () => void;
}

export function UploadDialog({ files, values, onEdit, onClose }: UploadDialogProps) {
  // Browsers do not reveal a file's directory, so a.conf may mean sites/a.conf. Among several, the user has to choose.
  const namesakes = (file: File) => values.map(({ name }) => name).filter((name) => baseName(name) === file.name);
  const [uploads, setUploads] = useState(() =>
    files.map((file) => ({ file, name: namesakes(file).length > 1 ? "" : (namesakes(file)[0] ?? file.name) })),
  );
  const hint = (file: File, name: string) => {
    const old = values.find((value) => value.name === name);
    if (old) return old.change ? "Replaces your unpublished edit." : "Replaces the current value.";
    const similar = visible(namesakes(file).join(", "));
    return `${name ? "Adds a value." : "Enter a name."}${similar && ` Values with this file name: ${similar}`}`;
  };
  const upload = async () => {
    const contents = new Map<string, Content>();
    for (const { file, name } of uploads) {
      if (contents.has(name)) throw new Error(`Two files have the name ${name}.`);
      contents.set(name, markEncrypted(name, await readFile(file, MAX_CONFIG_BYTES)));
    }
    for (const [name, content] of contents) onEdit(name, content);
  };
  return (
    <Dialog title={`Upload ${plural(files.length, "file")}`} confirm="Upload" onConfirm={upload} onClose={onClose}>
      <p>The files become part of your edits. Nothing is published yet.</p>
      {uploads.map(({ file, name }, index) => (
        <Field
          key={index}
          label={`Name for ${visible(file.name)}`}
          hint={hint(file, name)}
          required
          value={name}
          onValue={(name) => setUploads(uploads.map((old) => (old.file === file ? { file, name } : old)))}
        />
      ))}
    </Dialog>
  );
}
