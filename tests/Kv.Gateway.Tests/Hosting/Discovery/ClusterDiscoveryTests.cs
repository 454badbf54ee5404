using Kv.Gateway.Hosting.Discovery;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Hosting.Discovery;

/// <summary>Tests that the members of a new cluster find each other, in any order of arrival and despite failures of the service.</summary>
public sealed class ClusterDiscoveryTests
{
    [Theory]
    [InlineData(1, 200)]
    public async Task Members_registering_in_any_order_form_one_cluster_and_surplus_members_are_refused(int firstSeed, int runs)
    {
        for (var seed = firstSeed; seed < firstSeed + runs; seed++)
        {
            var random = new Random(seed);
            var size = random.Next(1, 6);
            var clock = new FakeTimeProvider { AutoAdvanceAmount = TimeSpan.Zero };
            var service = new Service($"{size}", random);
            var joining = Enumerable.Range(0, size + random.Next(3))
                .Select(i => new ClusterDiscovery(service.Open(), NullLogger.Instance, clock).JoinAsync($"{i}", $"m{i}=http://{i}:2380")).ToList();
            while (!joining.TrueForAll(static member => member.IsCompleted))
            {
                service.Answer();
                clock.Advance(TimeSpan.FromSeconds(256));
            }

            var answers = new List<string>();
            foreach (var member in joining)
            {
                try
                {
                    answers.Add(await member);
                }
                catch (IOException full)
                {
                    Assert.Equal("discovery: cluster is full", full.Message);
                }
            }

            Assert.True(
                answers.Count == size && answers.Distinct().Count() == 1 && answers[0].Split(',').Length == size,
                $"seed {seed}: {string.Join(" | ", answers)} for {size}");
        }
    }

    [Theory]
    [InlineData(null, "discovery: size key not found")]
    [InlineData("0", "discovery: size key is bad")]
    [InlineData("-1", "discovery: size key is bad")]
    [InlineData("three", "discovery: size key is bad")]
    public async Task A_cluster_unknown_to_the_discovery_service_is_refused_as_in_etcd(string? size, string message)
    {
        var service = new Service(size, new Random(1)) { Failures = 0 };
        var joining = new ClusterDiscovery(service.Open(), NullLogger.Instance, TimeProvider.System).JoinAsync("1", "m=http://m:2380");
        service.Answer();
        Assert.Equal(message, (await Assert.ThrowsAsync<IOException>(() => joining)).Message);
        Assert.Empty(service.Members);
    }

    /// <summary>A service that holds calls until the test answers or fails a random subset of them.</summary>
    private sealed class Service(string? size, Random random)
    {
        private readonly List<(Func<bool> IsDue, TaskCompletionSource Answered)> _waiting = [];

        /// <summary>The number of calls in ten that fail.</summary>
        public int Failures { get; init; } = 2;

        public List<RegisteredMember> Members { get; } = [];

        public IDiscoveryRegistry Open() => new Registry(this);

        public void Answer()
        {
            foreach (var call in _waiting.Where(call => call.IsDue()).OrderBy(_ => random.Next()).ToList())
            {
                _waiting.Remove(call);
                if (random.Next(10) < Failures)
                {
                    call.Answered.SetException(new DiscoveryUnavailableException("lost", new IOException()));
                }
                else
                {
                    call.Answered.SetResult();
                }
            }
        }

        private Task CallAsync(Func<bool>? isDue = null)
        {
            var answered = new TaskCompletionSource();         // continues inside Answer: the test has one thread
            _waiting.Add((isDue ?? (static () => true), answered));
            return answered.Task;
        }

        private sealed class Registry(Service service) : IDiscoveryRegistry
        {
            public async Task<string?> ReadSizeAsync()
            {
                await service.CallAsync();
                return service.Size;
            }

            public async Task<(IReadOnlyList<RegisteredMember> Members, long Revision)> ReadMembersAsync()
            {
                await service.CallAsync();
                return (service.Members.ToList(), service.Members.Count);
            }

            public async Task RegisterAsync(string id, string urls)
            {
                await service.CallAsync();
                if (service.Members.TrueForAll(member => member.Id != id))
                {
                    service.Members.Add(new RegisteredMember(id, urls, service.Members.Count));
                }
            }

            public Task WaitAsync(long revision) => service.CallAsync(() => service.Members.Count > revision);

            public void Dispose()
            {
            }
        }

        private string? Size { get; } = size;
    }
}
