using Kv.Actors.Model;
using Kv.Actors.Overload;
using Xunit;

namespace Kv.Actors.Tests.Overload;

public sealed class FairQueueTests
{
    private const int Large = 5000;

    private readonly FairQueue _queue = new();

    [Fact]
    public void A_quiet_client_passes_a_loud_one()
    {
        Add("a1 a2 a3 a4 a5 b1");

        Assert.Equal("a", _queue.FindLoudest()!.ClientName);
        Assert.Equal("a1 a2 b1 a3 a4 a5", string.Join(' ', StartAll()));
    }

    [Fact]
    public void Clients_with_one_request_each_start_in_the_order_of_arrival()
    {
        Add("a b c d e f");

        Assert.Equal("a b c d e f", string.Join(' ', StartAll()));
    }

    [Fact]
    public void Small_requests_pass_large_ones_that_have_no_room()
    {
        Add("a1 b1", Large);
        Add("a2 c1");

        Assert.Equal("a2 c1", string.Join(' ', StartAll(allowsLarge: false)));
        Assert.Equal("a1 b1", string.Join(' ', StartAll()));
    }

    [Fact]
    public void A_connection_with_many_callers_gets_half_of_the_work_beside_many_clients()
    {
        Add(string.Join(' ', Enumerable.Repeat("a", 100)));
        Add(string.Join(' ', Enumerable.Range(0, 100).Select(static number => (char)(0x100 + number))));

        Assert.InRange(StartAll().Take(100).Count(static name => name == "a"), 50, 52);
    }

    [Fact]
    public void Every_request_starts_once_and_a_client_keeps_its_order()
    {
        for (var seed = 1UL; seed <= 50; seed++)
        {
            var random = new Prng(seed);
            List<TestWaiter> waiting = [];
            for (var step = 0; step < 1000; step++)
            {
                var action = random.NextInt(5);
                if (action < 3 || waiting.Count == 0)
                {
                    waiting.Add(new TestWaiter($"{random.NextInt(4)}", random.NextInt(2 * Large)));
                    _queue.Add(waiting[^1]);
                }
                else if (action == 3)
                {
                    var left = waiting[random.NextInt(waiting.Count)];
                    waiting.Remove(left);
                    _queue.Remove(left);
                }
                else
                {
                    var next = (TestWaiter)_queue.Peek(allowsLarge: true)!;
                    Assert.Same(waiting.Find(other => other.Name == next.Name && other.IsLarge == next.IsLarge), next);
                    waiting.Remove(next);
                    _queue.Start(next);
                }

                Assert.Same(waiting.FirstOrDefault(), _queue.Oldest);
            }

            Assert.Equal(waiting.Count, StartAll().Count);
        }
    }

    private void Add(string names, int bytes = 100)
    {
        foreach (var name in names.Split(' '))
        {
            _queue.Add(new TestWaiter(name, bytes));
        }
    }

    private List<string> StartAll(bool allowsLarge = true)
    {
        List<string> started = [];
        while (_queue.Peek(allowsLarge) is TestWaiter next)
        {
            _queue.Start(next);
            started.Add(next.Name);
        }

        return started;
    }
}
