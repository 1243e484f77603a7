import { useEffect, useRef, useState } from "preact/hooks";
import { post } from "../api/client";
import { useAction } from "../api/use_action";
import { hasDrafts } from "../state/drafts";
import { rooted } from "../state/location";
import { session, startSession } from "../state/session";
import { Button, Field, Form } from "../ui/controls";
import { Failure, Notice } from "../ui/status";
import { OutageNotice } from "./outage";

export function Login() {
  const [user, setUser] = useState(session.value?.user ?? "");
  const [password, setPassword] = useState("");
  const action = useAction();
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    document.title = "Log in · Conclave";
    if (document.activeElement === document.body) main.current?.querySelector("input")?.focus();
  }, []);
  const submit = () => action.run(async () => startSession(await post("/api/login", { user, password })));
  return (
    <main ref={main} class="centered">
      <Form class="card login stack" onSubmit={submit}>
        <img src={rooted("/assets/icon.svg")} alt="" width="40" height="40" />
        <div>
          <h1>Log in to Conclave</h1>
          <p class="muted">Use your cluster account. The console acts with your permissions.</p>
        </div>
        <OutageNotice />
        {hasDrafts() && (
          <Notice tone="info" title="Your session has ended">
            <p>Log in as the same user to continue with your unsaved changes.</p>
          </Notice>
        )}
        <Field label="User" autocomplete="username" required value={user} onValue={setUser} />
        <Field
          label="Password"
          type="password"
          autocomplete="current-password"
          value={password}
          onValue={setPassword}
        />
        <Failure error={action.error} />
        <Button kind="primary" disabled={action.busy}>
          Log in
        </Button>
      </Form>
    </main>
  );
}
