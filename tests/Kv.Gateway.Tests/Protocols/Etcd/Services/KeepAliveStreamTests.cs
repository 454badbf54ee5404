using System.Threading.Channels;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Services;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Services;

/// <summary>The client renews leases 1 to 3, unless a test adds more. The renewal of lease 1 waits for the test.</summary>
public sealed class KeepAliveStreamTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly TaskCompletionSource _first = new();
    private readonly Client _client = new();
    private readonly List<long> _begun = [];
    private Task _others = Task.CompletedTask;
    private long _lastWaiting = 1;

    [Theory]
    [InlineData(100, 3)]
    [InlineData(0, 1)]
    public async Task Renewals_run_at_once_up_to_the_limit_and_are_answered_in_order(int limit, int begun)
    {
        var running = RunAsync(limit);
        Assert.Equal(begun, _begun.Count);
        _first.SetResult();
        Assert.Equal("1 2 3", await _client.ReadAsync(3));
        _client.HalfClosed.SetResult(false);
        await running;
    }

    [Fact]
    public async Task Responses_pass_one_that_takes_long()
    {
        var running = RunAsync(limit: 100);
        _clock.Advance(KeepAliveStream.OrderTimeout);
        Assert.Matches("2 3|3 2", await _client.ReadAsync(2));
        _client.HalfClosed.SetResult(false);
        _first.SetResult();
        Assert.Equal("1", await _client.ReadAsync(1));
        await running;
    }

    [Fact]
    public async Task A_renewal_passes_more_waiting_ones_than_there_are_places()
    {
        _lastWaiting = 2;
        var running = RunAsync(limit: 0);
        _clock.Advance(KeepAliveStream.OrderTimeout);
        Assert.Equal("3", await _client.ReadAsync(1));
        _client.HalfClosed.SetResult(false);
        _first.SetResult();
        await running;
        Assert.Matches("1 2|2 1", await _client.ReadAsync(2));
    }

    [Fact]
    public async Task A_parked_renewal_does_not_wait_for_the_round_trip_of_the_one_before()
    {
        var roundTrip = new TaskCompletionSource();
        var running = RunAsync(limit: 0, callLeader: lease => lease == 2 ? roundTrip.Task : Task.CompletedTask);
        _clock.Advance(KeepAliveStream.OrderTimeout);
        Assert.Equal("3", await _client.ReadAsync(1));
        _client.HalfClosed.SetResult(false);
        _first.SetResult();
        roundTrip.SetResult();
        await running;
        Assert.Matches("1 2|2 1", await _client.ReadAsync(2));
    }

    [Fact]
    public async Task A_stream_does_not_pause_again_when_it_gets_another_place()
    {
        (_lastWaiting, _client.LastLease) = (3, 4);
        var places = new RenewalPlaces(2);
        Assert.True(places.Running.TryTake(0));
        var running = RunAsync(places, callLeader: lease =>
        {
            if (lease == 2)
            {
                places.Running.Release();
            }

            return Task.CompletedTask;
        });

        _clock.Advance(KeepAliveStream.OrderTimeout);

        Assert.Equal("4", await _client.ReadAsync(1));
        _client.HalfClosed.SetResult(false);
        _first.SetResult();
        await running;
    }

    [Fact]
    public async Task A_failed_renewal_ends_the_stream_while_others_wait_and_the_client_sends_nothing()
    {
        _others = new TaskCompletionSource().Task;
        var running = RunAsync(limit: 100);
        var failure = new RpcException(Status.DefaultCancelled);
        _first.SetException(failure);
        Assert.Same(failure, await Assert.ThrowsAsync<RpcException>(() => running));
    }

    private Task RunAsync(int limit, Func<long, Task>? callLeader = null) => RunAsync(new RenewalPlaces(limit), callLeader);

    private async Task RunAsync(RenewalPlaces places, Func<long, Task>? callLeader)
    {
        using var reading = new CancellationTokenSource();
        var stream = new KeepAliveStream(RenewAsync, TryRenewAsync, _client, places, _clock);
        await stream.RunAsync(_client, reading).WaitAsync(ServiceHost.Patience);

        async ValueTask<LeaseKeepAliveResponse?> TryRenewAsync(long lease)
        {
            await (callLeader?.Invoke(lease) ?? Task.CompletedTask);
            return lease <= _lastWaiting ? null : new LeaseKeepAliveResponse { ID = lease };
        }
    }

    private async ValueTask<LeaseKeepAliveResponse> RenewAsync(long lease)
    {
        _begun.Add(lease);
        await (lease <= _lastWaiting ? _first.Task : _others);
        return new LeaseKeepAliveResponse { ID = lease };
    }

    private sealed class Client : IAsyncStreamReader<LeaseKeepAliveRequest>, IAsyncStreamWriter<LeaseKeepAliveResponse>
    {
        private readonly Channel<long> _answered = Channel.CreateUnbounded<long>();

        public TaskCompletionSource<bool> HalfClosed { get; } = new();

        public LeaseKeepAliveRequest Current { get; } = new();

        public long LastLease { get; set; } = 3;

        public WriteOptions? WriteOptions { get; set; }

        public Task<bool> MoveNext(CancellationToken cancellationToken) =>
            ++Current.ID <= LastLease ? Task.FromResult(true) : HalfClosed.Task.WaitAsync(cancellationToken);

        public Task WriteAsync(LeaseKeepAliveResponse message) => _answered.Writer.WriteAsync(message.ID).AsTask();

        public async Task<string> ReadAsync(int count)
        {
            var leases = _answered.Reader.ReadAllAsync().Take(count).ToArrayAsync();
            return string.Join(' ', await leases.AsTask().WaitAsync(ServiceHost.Patience));
        }
    }
}
