using System.Net;
using Grpc.Core;
using Kv.Gateway.Http2.Calls;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests;

public sealed class CallSamplesTests
{
    private const string Put = "/etcdserverpb.KV/Put", Range = "/etcdserverpb.KV/Range";

    private readonly FakeTimeProvider _clock = new() { AutoAdvanceAmount = TimeSpan.Zero };

    [Fact]
    public void A_few_calls_are_counted_each()
    {
        var samples = new CallSamples(static client => client.Header("user"), _clock);
        _clock.Advance(TimeSpan.FromMinutes(2));
        Call(samples, Put, "10.0.0.1:1", 3);
        Call(samples, Range, "10.0.0.1:2", 2);
        Assert.Equal(
            [new ClientCalls("10.0.0.1:1", "alice", "test", 1, 3, 3, 0), new ClientCalls("10.0.0.1:2", "alice", "test", 1, 2, 0, 2)], samples.Clients(10));
        _clock.Advance(TimeSpan.FromSeconds(71));
        Assert.Empty(samples.Clients(10));
    }

    [Fact]
    public void The_calls_of_a_members_first_minute_are_not_extrapolated()
    {
        var samples = new CallSamples(static _ => null, _clock);
        _clock.Advance(TimeSpan.FromSeconds(38));
        Call(samples, Put, "10.0.0.1:1", 1);
        Assert.Equal((1, 1), (Assert.Single(samples.Clients(10)).Calls, Assert.Single(samples.Methods()).Calls));
    }

    /// <summary>5,000 calls a second for a minute, a fifth of them from the second client. Only a few are sampled.</summary>
    [Fact]
    public void Frequent_calls_are_sampled()
    {
        var (samples, looked) = (new CallSamples(static _ => null, _clock), 0);
        for (var i = 0; i < 300_000; i++)
        {
            _clock.Advance(TimeSpan.FromMicroseconds(200));
            looked += Call(samples, Put, i % 5 == 0 ? "10.0.0.2:1" : "10.0.0.1:1", 1);
        }

        Assert.InRange(looked, 60 * 64, 60 * 600);
        var clients = samples.Clients(10);
        Assert.Equal(["10.0.0.1:1", "10.0.0.2:1"], clients.Select(static client => client.Client));
        Assert.InRange(clients[0].Writes, 200_000, 280_000);
        Assert.InRange(clients[1].Writes, 45_000, 75_000);
    }

    [Fact]
    public void A_host_with_many_connections_is_one_client()
    {
        var samples = new CallSamples(static _ => null, _clock);
        for (var port = 1; port <= 20; port++)
        {
            Call(samples, Put, $"10.0.0.1:{port}", 1);
        }

        var client = Assert.Single(samples.Clients(10));
        Assert.Equal(("10.0.0.1 (20 × test)", 20), (client.Client, client.Connections));
    }

    [Fact]
    public void The_time_of_a_method_is_that_of_its_slowest_calls()
    {
        var samples = new CallSamples(static _ => null, _clock);
        Call(samples, Put, "10.0.0.1:1", 98, TimeSpan.FromMilliseconds(1));
        Call(samples, Put, "10.0.0.1:1", 2, TimeSpan.FromMilliseconds(100));
        Assert.InRange(CallSamples.Quantile(Assert.Single(samples.Methods()).Times, 0.99)!.Value, 100, 120);
        Assert.InRange(CallSamples.Quantile(Assert.Single(samples.Methods()).Times, 0.5)!.Value, 1, 1.2);
    }

    private int Call(CallSamples samples, string path, string client, int times, TimeSpan? took = null)
    {
        var looked = 0;
        for (var i = 0; i < times; i++)
        {
            var started = _clock.GetTimestamp();
            _clock.Advance(took ?? TimeSpan.Zero);
            if (samples.IsDue(started))
            {
                samples.Add(path, new CallEnd(StatusCode.OK, started, started, null, new Client(IPEndPoint.Parse(client))));
                looked++;
            }
        }

        return looked;
    }

    private sealed record Client(EndPoint Remote) : ICallClient
    {
        public string? Header(string name) => name == "user" ? "alice" : name == "user-agent" ? "test" : null;
    }
}
