//! However a transfer is written, it creates no money: equal keys make it fail, and different keys do not.

use crate::common::{file, folder, pasc};

const HEAD: &str = r#"record Account { cents: int = 0, history: list<int> = [] }
message Move { way: int, from: text, to: text }
state { accounts: map<text, Account> = {"a": Account {}, "b": Account {}}, refused: int = 0 }
proc load(name: text) -> Account { accounts[name] }
proc credit(name: text) { accounts[name].cents += 1 }
proc save(name: text, account: Account) { accounts[name] = account }
proc saved(name: text, account: Account) -> bool { accounts[name] = account; true }
fn both(a: Account, b: Account) -> (Account, Account) { (a, b) }
fn deposit(var account: Account) { account.cents += 1 }
invariant "the sum stays" { sum(it.cents for _, it in accounts) == 0 }
"#;

/// Each declares `payer`, and runs `REST`.
const COPIES: [&str; 12] = [
    "let (old, _) = (accounts[m.from], accounts[m.to]); var payer = old; REST",
    "let (old, _) = both(accounts[m.from], Account {}); var payer = old; REST",
    "var payer = accounts[m.from]; REST",
    "var payer = accounts.get(m.from).unwrap(); REST",
    "var payer = accounts.get_or(m.from, Account {}); REST",
    "var payer = accounts.entry(m.from, Account {}); REST",
    "var payer = load(m.from); REST",
    "let name = m.from; let old = accounts[name]; var payer = old; REST",
    "let some(old) = accounts.get(m.from) else { return }; var payer = old; REST",
    "if let some(old) = accounts.get(m.from) { var payer = old; REST }",
    "var payer = if let some(old) = accounts.get(m.from) { old } else { Account {} }; REST",
    "var payer = match accounts.get(m.from) { some(old) => old, none => Account {} }; REST",
];

const CREDITS: [&str; 6] = [
    "accounts[m.to].cents += 1",
    "credit(m.to)",
    "deposit(accounts[m.to])",
    "accounts.entry(m.to, Account {}).cents += 1",
    "for name_to in [m.to] { accounts[name_to].cents += 1 }",
    "var payee = accounts[m.to]; payee.cents += 1; accounts[m.to] = payee",
];

const STORES: [&str; 7] = [
    "save(m.from, payer)",
    "assert saved(m.from, payer)",
    "accounts[m.from] = Account { cents: payer.cents + 0, history: [] }",
    "accounts[m.from] = payer",
    "accounts.insert(m.from, payer)",
    "accounts[m.from].cents = payer.cents",
    "let key = m.from; accounts[key] = { ..payer, history: [1] }",
];

#[test]
fn no_spelling_of_a_transfer_to_oneself_creates_money() {
    let mut program = HEAD.to_owned();
    let mut ways = 0;
    for copy in COPIES {
        for credit in CREDITS {
            for store in STORES {
                let code = copy.replace("REST", &format!("payer.cents -= 1; {credit}; {store}"));
                program += &format!(
                    "on Move(m) when m.way == {ways} {{ attempt {{ {code} }} else {{ refused += 1 }} }}\n"
                );
                ways += 1;
            }
        }
    }
    program += &format!(
        r#"test "all ways" {{
    for way in 0..{ways} {{ send Move {{ way, from: "a", to: "b" }} from "till" }}
    assert refused == 0 and accounts["b"].cents == {ways}
    for way in 0..{ways} {{ send Move {{ way, from: "a", to: "a" }} from "till" }}
    assert refused == {ways}
}}
"#
    );
    let ran = pasc(&["test", &file(&folder("transfers"), "bank.pasc", program)]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}
