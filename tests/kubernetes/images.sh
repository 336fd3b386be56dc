# shellcheck shell=bash disable=SC2154
# The images that the node gets, under the names that the README pushes. For run.sh, which has Docker and $work.
registry=registry.example.com
version=$(node_modules/.bin/node -p 'require("./package.json").version')

# Its Node.js and libraries come from this commit's image, since only the application differs.
build_last_release() {
  fetch_last_release "$work/last" || return 1
  $docker build --tag muster:1.3.0 --file - "$work/last" <<END
FROM muster
COPY . /last
ENTRYPOINT ["node", "/last/bin/musterd.ts"]
END
}

# make_images FILE
make_images() {
  make_base && build_image && build_last_release &&
    $docker build --tag $registry/web:1 --file examples/kubernetes/apps/Dockerfile examples &&
    $docker build --tag sandbox:1 - <<<$'FROM muster\nENTRYPOINT ["sleep", "infinity"]' &&
    $docker tag muster "$registry/muster:$version" && $docker tag muster $registry/muster:2.0.1 &&
    $docker save --output "$1" "$registry/muster:$version" $registry/muster:2.0.1 $registry/web:1 muster:1.3.0 sandbox:1 "$base_name"
}
