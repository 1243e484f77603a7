import { Store, useStore } from "../state/store";
import { Icon } from "./icon";
import { Text } from "./text";

const SHOWN_MS = 5000;
const message = new Store("");
let timer: number | undefined;

/** Confirms a successful action. Failures are shown where they happened, and stay. */
export function toast(text: string): void {
  message.set(text);
  clearTimeout(timer);
  timer = setTimeout(() => message.set(""), SHOWN_MS);
}

export function Toast() {
  const text = useStore(message);
  return (
    <output class="toast">
      {text && (
        <span>
          <Icon name="good" />
          <Text value={text} />
        </span>
      )}
    </output>
  );
}
