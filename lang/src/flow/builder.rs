//! Builds the flow graph of a body.

use std::collections::{BTreeMap, BTreeSet};

use super::graph::{ChangeKind, Event, Graph, Node, Path, Sink, Step, Target};
use super::waiting::{Computed, Top, WaitingValues};
use super::{Flow, Initial, Store};
use crate::source::Span;
use crate::typed::annotated::AnnotatedBody;
use crate::typed::behaviour::has_effects;
use crate::typed::*;

impl<'b> Flow<'b> {
    /// `None` if the body has no code, or is no part of the program.
    pub(crate) fn of(body: &'b AnnotatedBody) -> Option<Self> {
        if body.trial_instances.is_some() {
            return None;
        }
        let block = body.finished_block()?;
        let entry = Node {
            event: Event::Join,
            sinks: Vec::new(),
            previous: Vec::new(),
        };
        let flow = Flow {
            body,
            function: if body.is_complete() {
                body.function
            } else {
                None
            },
            graph: Graph {
                nodes: vec![entry],
                exit: None,
            },
            initial: BTreeMap::new(),
            defined: BTreeSet::new(),
            stores: Vec::new(),
            clauses: Vec::new(),
            arguments: BTreeMap::new(),
            waiting: WaitingValues::default(),
            loop_keys: BTreeSet::new(),
        };
        let mut builder = Builder {
            flow,
            current: Some(0),
            loops: Vec::new(),
            returns: Vec::new(),
            sinks: vec![Sink::Result],
            assigned: None,
        };
        builder.block(block);
        let returns = std::mem::take(&mut builder.returns);
        builder.join(returns);
        builder.flow.graph.exit = builder.current;
        Some(builder.flow)
    }
}

struct Builder<'b> {
    flow: Flow<'b>,
    /// The last node, unless control does not get here.
    current: Option<usize>,
    /// The head of each loop around the code, and the nodes that leave it.
    loops: Vec<(Option<usize>, Vec<usize>)>,
    returns: Vec<usize>,
    /// Where the value of the current expression goes.
    sinks: Vec<Sink>,
    /// The place that the current statement assigns.
    assigned: Option<Path>,
}

impl<'b> Builder<'b> {
    fn add(&mut self, event: Event) {
        if let Some(current) = self.current {
            let previous = vec![current];
            self.current = Some(self.flow.graph.nodes.len());
            let sinks = match event {
                Event::Read(_) => self.sinks.clone(),
                _ => Vec::new(),
            };
            self.flow.graph.nodes.push(Node {
                event,
                sinks,
                previous,
            });
        }
    }

    /// Continues where the current path meets those that end in `others`.
    fn join(&mut self, others: impl IntoIterator<Item = usize>) {
        let previous: Vec<usize> = others.into_iter().chain(self.current).collect();
        self.current = (!previous.is_empty()).then_some(self.flow.graph.nodes.len());
        let event = Event::Join;
        self.flow.graph.nodes.push(Node {
            event,
            sinks: Vec::new(),
            previous,
        });
    }

    fn with_sinks(&mut self, sinks: Vec<Sink>, run: impl FnOnce(&mut Self)) {
        let outer = std::mem::replace(&mut self.sinks, sinks);
        run(self);
        self.sinks = outer;
    }

    fn bind(&mut self, local: LocalId, value: &'b Expr) {
        self.with_sinks(vec![Sink::Variable(Root::Local(local))], |it| {
            it.expr(value)
        });
        if self.flow.is_definition(local, value) {
            self.flow.defined.insert(local);
        }
        self.flow.initial.insert(local, Initial::Value(value));
        self.add(Event::Bind(local));
    }

    fn block(&mut self, block: &'b Block) {
        block.statements.iter().for_each(|it| self.statement(it));
        block.value.iter().for_each(|value| self.expr(value));
    }

    /// A block that is a part of an expression. Its hidden variables stand for operands, so what they have read goes on waiting.
    fn inner_block(&mut self, block: &'b Block) {
        let only_declares = block
            .statements
            .iter()
            .all(|it| matches!(it.kind, StatementKind::Let { .. }));
        let branches = matches!(
            block.value.as_deref().map(|it| &it.kind),
            Some(ExprKind::If { .. })
        );
        let mut later = Vec::new();
        for statement in &block.statements {
            let top = self.flow.waiting.top;
            self.operand(statement);
            let is_hidden = matches!(statement.kind, StatementKind::Let { local, .. } if self.flow.body.locals[local.0].is_hidden());
            if !is_hidden {
                self.flow.waiting.top = top;
            } else if branches || !only_declares {
                later.extend(self.flow.waiting.take_above(top));
            }
        }
        block.value.iter().for_each(|value| self.expr(value));
        self.flow.waiting.put_back(later);
    }

    /// Runs code whose values are used up when it ends.
    fn completely(&mut self, run: impl FnOnce(&mut Self)) {
        let top = self.flow.waiting.top;
        run(self);
        self.flow.waiting.top = top;
    }

    fn statement(&mut self, statement: &'b Statement) {
        self.completely(|it| it.operand(statement));
    }

    fn operand(&mut self, statement: &'b Statement) {
        use StatementKind::*;
        let top = self.flow.waiting.top;
        let sinks = match &statement.kind {
            Assign { place, .. }
            | Put { place, .. }
            | Update { place, .. }
            | Change { place, .. } => vec![Sink::Variable(place.root)],
            For { clause, .. } => {
                let locals = clause.key.into_iter().chain(clause.value);
                locals.map(|it| Sink::Variable(Root::Local(it))).collect()
            }
            Return(_) => vec![Sink::Result],
            Send { .. } | Broadcast { .. } => vec![Sink::Message],
            _ => Vec::new(),
        };
        let assigned = match &statement.kind {
            Assign { place, .. } | Put { place, .. } => Some(self.flow.path(place)),
            _ => None,
        };
        let outer = std::mem::replace(&mut self.assigned, assigned);
        self.with_sinks(sinks, |it| it.execute(statement));
        self.assigned = outer;
        if matches!(
            statement.kind,
            Assign { .. } | Put { .. } | Update { .. } | Change { .. }
        ) {
            self.interrupt(top);
        }
    }

    /// Notes that the values up to `top` wait while the last node changes something.
    fn interrupt(&mut self, top: Top) {
        if let Some(node) = self.current {
            self.flow.waiting.interrupt(node, top, None);
        }
    }

    fn wait(&mut self, path: Path, span: Span) {
        let can_change = match path.root {
            Root::State(_) => true,
            Root::Local(local) => {
                let known = &self.flow.body.locals[local.0];
                known.changeable && !known.is_hidden()
            }
        };
        if can_change {
            self.flow.waiting.push(Computed::Read(path), span);
        }
    }

    fn execute(&mut self, statement: &'b Statement) {
        let span = statement.span;
        match &statement.kind {
            StatementKind::Let { local, value } => self.bind(*local, value),
            StatementKind::Assign { place, value } => self.assign(place, value, span),
            StatementKind::Put { place, value } => self.put(place, value, span),
            StatementKind::Update { place, value, .. } => {
                self.expr(value);
                self.change(ChangeKind::Update, place, None, span, false);
            }
            StatementKind::Change { place, change } => self.change_list(place, change, span),
            StatementKind::Expr(value) => self.evaluate(value, false),
            StatementKind::Call(function, arguments) => {
                self.call(*function, arguments, span, false);
            }
            StatementKind::If { arms, otherwise } => self.arms(arms, otherwise.as_ref()),
            StatementKind::Block(block) => self.block(block),
            StatementKind::For { clause, body } => self.for_loop(clause, body),
            StatementKind::While { condition, body } => self.while_loop(condition, body),
            StatementKind::Break => {
                if let Some((_, exits)) = self.loops.last_mut() {
                    exits.extend(self.current.take());
                }
            }
            StatementKind::Continue => self.repeat(self.loops.last().and_then(|it| it.0)),
            StatementKind::Attempt(attempt) => {
                // A failure undoes everything, so `else` continues from the start of the attempt.
                let start = self.current;
                self.block(&attempt.body);
                let kept = std::mem::replace(&mut self.current, start);
                self.block(&attempt.otherwise);
                self.join(kept);
            }
            StatementKind::Undo => self.current = None,
            StatementKind::Return(value) => {
                value.iter().for_each(|value| self.expr(value));
                self.returns.extend(self.current.take());
            }
            StatementKind::Send { to, message } | StatementKind::Broadcast { to, message } => {
                self.expr(to);
                message.before.iter().for_each(|it| self.operand(it));
                message.fields.iter().flatten().for_each(|it| self.expr(it));
            }
            StatementKind::SetTimer { key, delay, .. } => {
                key.iter().chain([delay]).for_each(|it| self.expr(it));
            }
            StatementKind::CancelTimer { key, .. } => key.iter().for_each(|it| self.expr(it)),
        }
    }

    fn assign(&mut self, place: &'b Place, value: &'b Expr, span: Span) {
        // `x = x + y` reads `x` no more than `x += y` does.
        if let ExprKind::Arithmetic(_, left, right) = &value.kind
            && !has_effects(value, |_| false)
            && self.flow.path_of(left) == Some(self.flow.path(place))
            && !matches!(place.path.last(), Some(PathStep::Index { .. }))
        {
            self.locate(left);
            self.wait(self.flow.path(place), left.span);
            self.expr(right);
            return self.change(ChangeKind::Update, place, None, span, false);
        }
        let first_node = self.flow.graph.nodes.len();
        self.expr(value);
        self.keys(&place.path);
        self.store(place, value, span, first_node, false);
    }

    fn put(&mut self, place: &'b Place, value: &'b Expr, span: Span) {
        let (before, last) = place.path.split_at(place.path.len() - 1);
        self.keys(last);
        let first_node = self.flow.graph.nodes.len();
        self.expr(value);
        self.keys(before);
        if let [PathStep::Index { container, .. }] = last
            && self.flow.body.added_keys.contains(&span)
        {
            let map = Place {
                path: before.to_vec(),
                ty: *container,
                ..*place
            };
            let target = self.target(&map, span, false);
            return self.add(Event::Change(ChangeKind::Grow, target));
        }
        self.store(place, value, span, first_node, true);
    }

    /// Replaces a place whose keys were evaluated.
    fn store(
        &mut self,
        place: &'b Place,
        value: &'b Expr,
        span: Span,
        first_node: usize,
        is_insert: bool,
    ) {
        let mut target = self.target(place, span, false);
        target.is_swap = self.flow.is_saved_sibling(value, &target.exact);
        self.add(Event::Change(ChangeKind::Replace, target));
        self.flow.stores.extend(self.current.map(|node| Store {
            first_node,
            node,
            span,
            place,
            value,
            is_insert,
        }));
    }

    fn change_list(&mut self, place: &'b Place, change: &'b ListChange, span: Span) {
        let (kind, key) = match change {
            ListChange::Push(item) => {
                self.expr(item);
                (ChangeKind::Grow, None)
            }
            ListChange::Insert(index, item) => {
                self.expr(index);
                self.expr(item);
                (ChangeKind::Remove, Some(Step::Key(None)))
            }
            ListChange::Truncate(length) => {
                self.expr(length);
                (ChangeKind::Remove, Some(Step::Key(None)))
            }
        };
        self.change(kind, place, key, span, false);
    }

    /// Changes a place, or what it has under `key`.
    fn change(
        &mut self,
        kind: ChangeKind,
        place: &'b Place,
        key: Option<Step>,
        whole: Span,
        is_value: bool,
    ) {
        self.keys(&place.path);
        let mut target = self.target(place, whole, is_value);
        if is_value {
            self.add(Event::Read(target.path.clone()));
        }
        target.path.steps.extend(key);
        self.add(Event::Change(kind, target));
    }

    fn keys(&mut self, path: &'b [PathStep]) {
        for step in path {
            if let PathStep::Index { key, .. } = step {
                self.expr(key);
            }
        }
    }

    /// Uses a place whose keys were evaluated.
    fn target(&mut self, place: &Place, whole: Span, is_value: bool) -> Target {
        self.use_alias(place.span);
        Target {
            path: self.flow.path(place),
            exact: self.flow.exact(place),
            span: place.span,
            whole,
            is_value,
            is_swap: false,
        }
    }

    fn use_alias(&mut self, span: Span) {
        if let Some(&alias) = self.flow.body.alias_uses.get(&span) {
            self.add(Event::Use(alias, span));
        }
    }

    /// Evaluates the keys of a part, or all of any other expression. The keys come before the variable is used.
    fn locate(&mut self, expr: &'b Expr) {
        let (mut root, mut keys) = (expr, Vec::new());
        loop {
            root = match &root.kind {
                ExprKind::Field(base, _) => base,
                ExprKind::Index(base, key) => {
                    keys.push(key);
                    base
                }
                _ => break,
            };
        }
        let is_variable = matches!(root.kind, ExprKind::Local(_) | ExprKind::State(_));
        if !is_variable {
            self.expr(root);
        }
        keys.into_iter().rev().for_each(|key| self.expr(key));
        if is_variable {
            self.use_alias(root.span);
        }
    }

    /// Reads an expression, or only what lies `inside` it.
    fn read(&mut self, expr: &'b Expr, inside: &[Step]) {
        self.locate(expr);
        if let Some(mut path) = self.flow.path_of(expr) {
            path.steps.extend_from_slice(inside);
            self.wait(path.clone(), expr.span);
            self.add(Event::Read(path));
        }
    }

    fn expr(&mut self, expr: &'b Expr) {
        self.evaluate(expr, true);
    }

    /// `is_value` is false if the value of the expression is dropped.
    fn evaluate(&mut self, expr: &'b Expr, is_value: bool) {
        use ExprKind::*;
        const KEYS: &[Step] = &[Step::Key(None), Step::Presence];
        let span = expr.span;
        let top = self.flow.waiting.top;
        match &expr.kind {
            Int(_) | Float(_) | Bool(_) | Blob(_) | Empty => {}
            Param(_) | Prebuilt(..) | SelfAddress | Sender | Now => {}
            Local(_) | State(_) | Field(..) | Index(..) => self.read(expr, &[]),
            MapLen(collection) | ListLen(collection) => self.read(collection, KEYS),
            Contains(key, collection) => {
                self.expr(key);
                self.read(collection, KEYS);
            }
            Random(a) | ToText(a) | Negate(a) | Not(a) | BytesLen(a) | Sorted(a) | Encode(a) => {
                self.expr(a);
            }
            Pack(_, a) => self.expr(a),
            Arithmetic(_, a, b) | Compare(_, a, b) | Query(_, a, b) | Unpack(_, a, b) => {
                [a, b].into_iter().for_each(|it| self.expr(it));
            }
            ListContains(a, b) | Get(a, b) => [a, b].into_iter().for_each(|it| self.expr(it)),
            GetOr(a, b, c) | ListSlice(a, b, c) => {
                [a, b, c].into_iter().for_each(|it| self.expr(it));
            }
            Record(items) | List(items) | Set(items) | Native(_, items) => {
                items.iter().for_each(|it| self.expr(it));
            }
            Map(entries) => {
                let parts = entries.iter().flat_map(|(key, value)| [key, value]);
                parts.for_each(|it| self.expr(it));
            }
            And(left, right) | Or(left, right) => {
                self.completely(|it| it.expr(left));
                let skipped = self.current;
                self.expr(right);
                self.join(skipped);
            }
            Remove(place, key) => {
                self.expr(key);
                let key = Some(self.flow.key(key));
                self.change(ChangeKind::Remove, place, key, span, is_value);
            }
            Take(place, index) => {
                self.expr(index);
                let key = Some(Step::Key(None));
                self.change(ChangeKind::Remove, place, key, span, is_value);
            }
            Insert(place, item) => {
                self.with_sinks(vec![Sink::Variable(place.root)], |it| it.expr(item));
                self.change(ChangeKind::Grow, place, None, span, is_value);
            }
            MapComprehension { key, value, clause } => self.each(clause, &[key, value]),
            ListComprehension { item, clause }
            | SetComprehension { item, clause }
            | Sum { body: item, clause }
            | Quantifier {
                body: item, clause, ..
            } => self.each(clause, &[item]),
            If { arms, otherwise } => self.arms(arms, Some(otherwise)),
            Call(function, arguments) => self.call(*function, arguments, span, is_value),
            Block(block) => self.inner_block(block),
        }
        if matches!(expr.kind, Remove(..) | Take(..) | Insert(..)) {
            self.flow.waiting.top = top;
            self.interrupt(top);
        }
    }

    fn call(&mut self, function: FunctionId, given: &'b [Argument], span: Span, is_value: bool) {
        let top = self.flow.waiting.top;
        self.flow.arguments.insert(span, given);
        let outer = self.sinks.len();
        self.sinks.push(Sink::Argument(function));
        let changed = given.iter().filter_map(Argument::place);
        self.sinks.extend(changed.map(|it| Sink::Variable(it.root)));
        for argument in given {
            if let Argument::Value(value) = argument {
                self.expr(value);
            }
        }
        self.sinks.truncate(outer);
        let places = given.iter().enumerate();
        let places = places.filter_map(|(index, argument)| Some((index, argument.place()?)));
        places.clone().for_each(|(_, place)| self.keys(&place.path));
        let targets = places.map(|(index, place)| (index, self.target(place, span, is_value)));
        let targets = targets.collect();
        self.add(Event::Call(function, targets, span));
        self.interrupt(top);
        let waiting = &mut self.flow.waiting;
        if let (Some(node), Some(assigned)) = (self.current, &self.assigned) {
            waiting.interrupt(node, waiting.top, Some(assigned.clone()));
        }
        waiting.push(Computed::Result(function, top), span);
    }

    fn arms(&mut self, arms: &'b [Arm], otherwise: Option<&'b Block>) {
        let mut ends = Vec::new();
        let top = self.flow.waiting.top;
        let mut results = Vec::new();
        for arm in arms {
            let mut failed = Vec::new();
            for Condition { bound, holds } in &arm.conditions {
                for (local, value) in bound {
                    self.completely(|it| it.bind(*local, value));
                }
                self.completely(|it| it.expr(holds));
                failed.extend(self.current);
            }
            self.block(&arm.block);
            results.extend(self.flow.waiting.take_above(top));
            ends.extend(self.current.take());
            self.join(failed);
        }
        otherwise.into_iter().for_each(|block| self.block(block));
        self.flow.waiting.put_back(results);
        self.join(ends);
    }

    fn while_loop(&mut self, condition: &'b Expr, body: &'b Block) {
        self.add(Event::Join);
        let head = self.current;
        self.loops.push((head, Vec::new()));
        self.completely(|it| it.expr(condition));
        let is_endless = matches!(condition.kind, ExprKind::Bool(true));
        let done = self.current.filter(|_| !is_endless);
        self.block(body);
        self.repeat(head);
        let exits = self.loops.pop().into_iter().flat_map(|it| it.1);
        self.join(exits.chain(done));
    }

    fn for_loop(&mut self, clause: &'b Clause, body: &'b Block) {
        self.completely(|it| it.source(clause));
        let head = self.begin_turn(clause);
        self.loops.push((head, Vec::new()));
        self.block(body);
        self.repeat(head);
        let exits = self.loops.pop().into_iter().flat_map(|it| it.1);
        self.join(exits.chain(head));
    }

    /// A comprehension or quantifier, which evaluates `items` in each turn.
    fn each(&mut self, clause: &'b Clause, items: &[&'b Expr]) {
        let top = self.flow.waiting.top;
        self.source(clause);
        let source = self.flow.waiting.take_above(top);
        let head = self.begin_turn(clause);
        items.iter().for_each(|item| self.expr(item));
        self.flow.waiting.put_back(source);
        self.repeat(head);
        self.join(head);
    }

    fn source(&mut self, clause: &'b Clause) {
        match &clause.source {
            Source::Values(values) => self.expr(values),
            Source::Range(from, to) => [from, to].into_iter().for_each(|it| self.expr(it)),
        }
        let bounds = clause.window.bounds.iter();
        bounds.for_each(|bound| self.expr(&bound.value));
    }

    /// Begins a turn of a loop, and returns the loop's head.
    fn begin_turn(&mut self, clause: &'b Clause) -> Option<usize> {
        self.add(Event::Join);
        let head = self.current;
        if let Some(key) = self.distinct_key(clause) {
            self.flow.loop_keys.insert(key);
            self.add(Event::Bind(key));
        }
        self.flow.clauses.push(clause);
        let element = clause.value.map(|local| (local, Initial::Element(clause)));
        self.flow.initial.extend(element);
        clause.parts.iter().for_each(|part| self.statement(part));
        if let Some(condition) = &clause.condition {
            self.completely(|it| it.expr(condition));
            let selected = self.current;
            self.repeat(head);
            self.current = selected;
        }
        head
    }

    /// The variable of a loop that no two turns share: an index or a key.
    fn distinct_key(&self, clause: &Clause) -> Option<LocalId> {
        // `for var` goes over the list of a map's keys, and skips those that are gone.
        let is_map_key = |value: &LocalId| {
            let aliases = self
                .flow
                .body
                .locals
                .iter()
                .filter_map(|it| it.alias.as_ref());
            let mut steps = aliases.flat_map(|name| &name.alias.path);
            clause.condition.is_some()
                && steps
                    .any(|step| matches!(step, alias::Step::Index { key, .. } if key.0 == *value))
        };
        clause.key.or(clause.value.filter(is_map_key))
    }

    /// Control goes back to the head of a loop.
    fn repeat(&mut self, head: Option<usize>) {
        if let (Some(current), Some(head)) = (self.current.take(), head) {
            self.flow.graph.nodes[head].previous.push(current);
        }
    }
}
