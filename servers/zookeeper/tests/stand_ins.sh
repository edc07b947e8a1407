# What `operations.py` puts in the place of hosts and their tools. Each bash that it starts reads this file.
# A host is a sleeping process with its own network and mounts; $WORK/HOST has its process id, its files and its log.

add_host() {
    local home=$WORK/$1 folder
    mkdir "$home"
    unshare --net --mount sleep 1d &
    echo $! > "$home/pid"
    while [[ $(readlink /proc/$!/ns/mnt) == $(readlink /proc/$$/ns/mnt) ]]; do sleep 0.01; done
    ip link add "host${2##*.}" type veth peer name eth0 netns $!
    ip link set "host${2##*.}" master switch up
    ssh "$1" "ip link set lo up && ip address add $2/24 dev eth0 && ip link set eth0 up"
    for folder in /etc /var /usr/bin; do
        mkdir -p "$home/upper$folder" "$home/work$folder"
        ssh "$1" "mount -t overlay overlay -o lowerdir=$folder,upperdir=$home/upper$folder,workdir=$home/work$folder $folder"
    done
    ssh "$1" "cat $WORK/hosts > /etc/hosts"
}

ssh() { HOST=$WORK/$1 nsenter --target "$(< "$WORK/$1/pid")" --net --mount bash -c "$2"; }

# Copies files to a host.
scp() {
    local target=${*: -1}
    cp "${@:1:$#-1}" "/proc/$(< "$WORK/${target%%:*}/pid")/root${target#*:}"
}

# Installs what the package does, and restarts a running server.
apt() {
    install "$WORK/bin/pasc" /usr/bin/pasc
    [[ -e /etc/default/pasc-zookeeper ]] || install -m 600 "$PACKAGING/debian/default" /etc/default/pasc-zookeeper
    if [[ -e $HOST/service ]]; then
        systemctl stop pasc-zookeeper
        systemctl start pasc-zookeeper
    fi
}

# Runs the unit's `ExecStart`, with its options and as its user.
systemctl() {
    local unit=${*: -1} settings
    case $1 in
    enable | start)
        settings=$(cat "$PACKAGING/debian/$unit.service" "/etc/systemd/system/$unit.service.d/"*)
        local user=$(sed -n 's/^User=//p' <<< "$settings") command=$(sed -n 's/^ExecStart=//p' <<< "$settings")
        . "/etc/default/$unit"
        eval "setpriv --reuid $user --regid $user --clear-groups $command < /dev/null >> $HOST/journal 2>&1 &"
        echo $! > "$HOST/service"
        ;;
    stop | kill)
        [[ -e $HOST/service ]] || return 0
        local process=$(< "$HOST/service")
        kill -s "$([[ $1 == kill ]] && echo KILL || echo TERM)" "$process"
        # Nobody reaps the process, so wait until all its threads have closed their files.
        while [[ -n $(find "/proc/$process/task" -path '*/fd/*' -print -quit 2> /dev/null) ]]; do sleep 0.05; done
        rm "$HOST/service"
        ;;
    esac
}
