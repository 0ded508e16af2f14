// The login form, and the user's name in the header.
import {logIn, logInWithToken, logOut, session} from "./api.js";
import {card, el, form, input, muted} from "./ui.js";

export function loginForm() {
  const problem = el("p", {role: "alert"});
  const finish = attempt => attempt.then(() => location.reload(), error => {
    problem.textContent = `Cannot log in: ${error.message}`;
  });
  const byPassword = form(({user, password}) => finish(logIn(user, password)),
    input("User", "user", {autocomplete: "username", required: "", autofocus: ""}),
    input("Password", "password", {type: "password", autocomplete: "current-password", required: ""}),
    el("button", {}, "Log in"));
  byPassword.id = "login";
  const byToken = form(({token}) => finish(logInWithToken(token.trim().replace(/^Bearer\s+/i, ""))),
    input("Or an OAuth access token", "token", {type: "password", autocomplete: "off", required: ""}),
    el("button", {class: "plain"}, "Use the token"));
  return card("Log in", byPassword, byToken, problem);
}

export function showUser() {
  const {user} = session;
  if (!user) return;
  const button = el("button", {id: "logout"}, "Log out");
  button.addEventListener("click", () => logOut().then(() => location.reload()));
  document.querySelector("#user").replaceChildren(muted(user), " ", button);
}
