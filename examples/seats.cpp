// SPDX-License-Identifier: MIT
// seats.cpp -- C++23: three members in one process sell seats, and never sell one twice.
//
//     c++ -std=c++23 -o seats seats.cpp $(pkg-config --cflags --libs decree)
//
// unique_ptr closes the nodes, and futures carry the results from a node's thread. The callbacks are
// noexcept, because an exception must not pass through the library.
#include <cstdio>
#include <cstdlib>
#include <future>
#include <map>
#include <memory>
#include <print>
#include <stdexcept>
#include <string>
#include <string_view>

#include <decree/node.h>

namespace {

struct Close {
    void operator()(decree_hub *hub) const { decree_hub_free(hub); }
    void operator()(decree_node *node) const { decree_node_close(node); }
    void operator()(char *text) const { std::free(text); }
};

template <typename T> using Owned = std::unique_ptr<T, Close>;

void check(int error)
{
    if (error != 0)
        throw std::runtime_error(decree_error_text(error));
}

Owned<decree_hub> make_hub()
{
    Owned<decree_hub> hub;
    check(decree_hub_new(std::out_ptr(hub)));
    return hub;
}

class BoxOffice {
public:
    BoxOffice(const char *name, decree_hub *hub)
    {
        decree_node_options options{};
        options.name = name;
        options.cluster = "north,south,west";
        options.hub = hub;
        options.machine.context = this;
        options.machine.apply = apply;

        Owned<char> why;
        int error = decree_node_open(std::out_ptr(node_), &options, std::out_ptr(why));
        if (error != 0)
            throw std::runtime_error(why ? why.get() : decree_error_text(error));
    }

    // The node keeps this object's address.
    BoxOffice(const BoxOffice &) = delete;
    BoxOffice &operator=(const BoxOffice &) = delete;

    // Reserves a seat. The result is the order that holds the seat: this one, or an earlier one.
    std::future<std::string> reserve(const std::string &seat, const std::string &order)
    {
        std::string command = seat + '=' + order;
        auto promise = std::make_unique<Promise>();
        auto holder = promise->get_future();
        check(decree_node_propose(node_.get(), command.data(), command.size(), done, promise.get()));
        promise.release(); // done() owns it now
        return holder;
    }

private:
    using Promise = std::promise<std::string>;

    static void *apply(void *context, decree_slot, const uint8_t *data, uint32_t size) noexcept
    {
        auto &holders = static_cast<BoxOffice *>(context)->holders_;
        std::string_view command(reinterpret_cast<const char *>(data), size);
        auto split = command.find('=');
        return &holders.emplace(command.substr(0, split), command.substr(split + 1)).first->second;
    }

    static void done(void *argument, int error, decree_slot, void *result) noexcept
    {
        std::unique_ptr<Promise> promise(static_cast<Promise *>(argument));
        try {
            check(error);
            promise->set_value(*static_cast<const std::string *>(result));
        } catch (...) {
            promise->set_exception(std::current_exception());
        }
    }

    std::map<std::string, std::string> holders_; // only the node's thread uses it
    Owned<decree_node> node_;                    // last, so it closes before the state is destroyed
};

} // namespace

int main()
{
    try {
        auto hub = make_hub();
        BoxOffice north("north", hub.get()), south("south", hub.get()), west("west", hub.get());

        std::println("A1: {}", north.reserve("A1", "order 1").get());
        std::println("A1: {}", south.reserve("A1", "order 2").get());
        std::println("A2: {}", west.reserve("A2", "order 3").get());
    } catch (const std::exception &error) {
        std::println(stderr, "seats: {}", error.what());
        return 1;
    }
}
