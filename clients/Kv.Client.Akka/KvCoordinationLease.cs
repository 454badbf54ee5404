using System.Globalization;
using Akka.Actor;
using Akka.Coordination;
using Akka.Event;

namespace Kv.Client.Akka;

/// <summary>
/// An Akka lease, stored as a key with a lease in the cluster, so that it has one owner at a time. For the split brain resolver, singletons and sharding.
/// </summary>
/// <remarks><code>
/// akka.coordination.lease.kv {
///   lease-class = "Kv.Client.Akka.KvCoordinationLease, Kv.Client.Akka"
///   endpoints = ["http://localhost:2379"]        # also: user, password, prefix
/// }
/// akka.cluster.downing-provider-class = "Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster"
/// akka.cluster.split-brain-resolver { active-strategy = lease-majority, lease-majority.lease-implementation = "akka.coordination.lease.kv" }
/// </code></remarks>
/// <example><code>
/// builder.Services.AddAkka("shop", akka => akka.WithKvLease("http://localhost:2379"));
///
/// // Akka uses it where a lease is configured. You can also use it directly:
/// var lease = Akka.Coordination.LeaseProvider.Get(system).GetLease("import", KvHostingExtensions.LeasePath, ownerName: Environment.MachineName);
/// Console.WriteLine(await lease.Acquire() ? "ours" : "another's");
/// </code></example>
public sealed class KvCoordinationLease : Lease
{
    private readonly KvClient _client;
    private readonly ILoggingAdapter _log;
    private readonly string _key;
    private readonly SemaphoreSlim _turn = new(1);
    private KvLease? _held;

    /// <summary>Called by Akka for each requested lease.</summary>
    public KvCoordinationLease(LeaseSettings settings, ExtendedActorSystem system)
        : base(settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        _client = KvClients.Get(system, settings.LeaseConfig);
        _key = settings.LeaseConfig.GetString("prefix", "akka/leases/") + settings.LeaseName;
        _log = Logging.GetLogger(system, this);
    }

    /// <inheritdoc/>
    public override Task<bool> Acquire() => Acquire(null);

    /// <inheritdoc/>
    /// <exception cref="LeaseTimeoutException">The cluster did not answer within <c>lease-operation-timeout</c>.</exception>
    public override Task<bool> Acquire(Action<Exception?>? leaseLostCallback) => InTimeAsync(async cancellationToken =>
    {
        if (_held is { IsHeld: true })
        {
            return true;
        }

        var lease = await _client.GrantLeaseAsync(Settings.TimeoutSettings.HeartbeatTimeout, cancellationToken).ConfigureAwait(false);
        // An owner that restarts before its lease has expired takes it over.
        var free = _client.Transaction().If(KvCondition.Missing(_key)).Then(KvOperation.Put(_key, Settings.OwnerName, lease));
        var own = _client.Transaction().If(KvCondition.Value(_key, Settings.OwnerName)).Then(KvOperation.Put(_key, Settings.OwnerName, lease));
        if (!(await free.CommitOnceAsync(cancellationToken).ConfigureAwait(false)).Succeeded
            && !(await own.CommitOnceAsync(cancellationToken).ConfigureAwait(false)).Succeeded)
        {
            await lease.DisposeAsync().ConfigureAwait(false);
            return false;
        }

        lease.LoseWith(_key, entry => entry.LeaseId == lease.Id);
        lease.Lost.Register(() =>
        {
            _log.Warning("Lease {0} is lost", _key);
            leaseLostCallback?.Invoke(null);
        });
        _held = lease;
        return true;
    });

    /// <inheritdoc/>
    public override Task<bool> Release() => InTimeAsync(async _ =>
    {
        if (_held is { } lease)
        {
            _held = null;
            await lease.DisposeAsync().ConfigureAwait(false);
        }

        return true;
    });

    /// <inheritdoc/>
    public override bool CheckLease() => Volatile.Read(ref _held) is { IsHeld: true };

    private async Task<bool> InTimeAsync(Func<CancellationToken, Task<bool>> operation)
    {
        var timeout = Settings.TimeoutSettings.OperationTimeout;
        using var deadline = new CancellationTokenSource(timeout);
        try
        {
            await _turn.WaitAsync(deadline.Token).ConfigureAwait(false);
            try
            {
                return await operation(deadline.Token).ConfigureAwait(false);
            }
            finally
            {
                _turn.Release();
            }
        }
        catch (Exception failure) when (failure is KvUnavailableException or OperationCanceledException)
        {
            throw new LeaseTimeoutException(string.Create(CultureInfo.InvariantCulture, $"Lease {_key}: no answer within {timeout.TotalSeconds} s"), failure);
        }
        catch (KvException failure)
        {
            throw new LeaseException($"Lease {_key}: {failure.Message}", failure);
        }
    }
}
