using Grpc.Core;
using Kv.Client.Connections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Kv.Client.Configuration;

/// <summary>Reads the settings when they are first needed, and watches for changes from then on.</summary>
/// <param name="source">The prefix, and how to follow it.</param>
/// <param name="others">The settings that identify the cluster; null if only the source does.</param>
/// <param name="isEarly">Whether more such settings may be added before the first read, as while an application is being built.</param>
internal sealed class KvConfigurationProvider(KvConfigurationSource source, IConfiguration? others, bool isEarly) : ConfigurationProvider, IDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(10);
    private readonly Lock _turn = new();
    private readonly CancellationTokenSource _disposed = new();
    private readonly KvRange _range = KvRange.Prefix(source.Prefix);
    private readonly StoredSettings _stored = new(source.Prefix, source.Logger);
    private KvClient? _client;
    private KvClientOptions _options = source.Client;
    private CancellationTokenSource _round = new();
    private IDisposable? _othersChanged;
    private volatile bool _isRead;

    /// <summary>Reads all settings, unless it is too early. It blocks, because the configuration API is synchronous.</summary>
    /// <exception cref="KvException">They cannot be read, and are not optional.</exception>
    public override void Load()
    {
        if (!isEarly || _isRead)
        {
            lock (_turn)
            {
                Read();
            }
        }
    }

    /// <inheritdoc/>
    public override bool TryGet(string key, out string? value)
    {
        value = null;
        // A host that is being built reads its own settings before a test has added its configuration.
        return (_isRead || !HostSettings.Contains(key)) && ReadOnce() && base.TryGet(key, out value);
    }

    /// <inheritdoc/>
    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath) =>
        ReadOnce() ? base.GetChildKeys(earlierKeys, parentPath) : earlierKeys;

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed.Cancel();
        _round.Cancel();
        _othersChanged?.Dispose();
        _client?.Dispose();
        if (!isEarly && others is ConfigurationRoot own)         // created for this provider; the configurations chained into it belong to others
        {
            foreach (var provider in own.Providers.Where(static provider => provider is not ChainedConfigurationProvider).OfType<IDisposable>())
            {
                provider.Dispose();
            }
        }
    }

    /// <summary>Reads the settings unless they have been read already.</summary>
    /// <returns>False while this provider is looking up which cluster to read, which its own settings cannot determine.</returns>
    private bool ReadOnce()
    {
        if (_turn.IsHeldByCurrentThread)
        {
            return false;
        }

        if (!_isRead)
        {
            lock (_turn)
            {
                if (!_isRead)
                {
                    Read();
                }
            }
        }

        return true;
    }

    /// <summary>Reads all settings, and watches them from that revision on.</summary>
    private void Read()
    {
        var options = new KvWatchOptions { IncludeExisting = true };
        try
        {
            var client = Connect();
            var read = Task.Run(() => client.ListAsync(_range)).GetAwaiter().GetResult();
            Data = _stored.Apply(read.Select(static entry => new KvEvent(KvEventKind.Put, entry, entry.ModRevision)), isReset: true, Data);
            options = new KvWatchOptions { FromRevision = read.Revision + 1 };
        }
        catch (KvException) when (source.Optional)
        {
            // The watch reads them once a server is available.
        }
        catch (KvUnavailableException failure)
        {
            throw new KvUnavailableException(
                $"The settings under \"{source.Prefix}\" cannot be read: "
                    + $"{failure.Message} With {nameof(KvConfigurationSource.Optional)} = true the program starts without them.",
                mayBeApplied: false, failure.InnerException as RpcException);
        }

        _isRead = true;
        _othersChanged ??= others is null ? null : ChangeToken.OnChange(others.GetReloadToken, TakeClient);
        Follow(options);
    }

    /// <summary>Returns a client for the current options.</summary>
    private KvClient Connect()
    {
        var options = source.ReadClient(others);
        if (_client is null)
        {
            _client = new KvClient(options, source.Logger);
        }
        else if (!options.IsSameAs(_options))
        {
            _client.Use(options);
        }

        _options = options;
        return _client;
    }

    /// <summary>
    /// Switches to another cluster, user or password when other settings have changed, for example when a test sets its own server or a file has a new
    /// password.
    /// </summary>
    private void TakeClient()
    {
        lock (_turn)
        {
            if (_disposed.IsCancellationRequested || source.ReadClient(others).IsSameAs(_options))
            {
                return;
            }

            try
            {
                Read();
            }
            catch (Exception failure)                            // catch all: the program keeps its current settings until the new ones are available
            {
                source.Logger?.ConfigurationFailed(failure, source.Prefix);
                Follow(new KvWatchOptions { IncludeExisting = true });
            }
        }

        Tell();
    }

    /// <summary>Starts watching for changes, and replaces the previous watch.</summary>
    private void Follow(KvWatchOptions options)
    {
        _round.Cancel();
        _round = CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token);
        if (source.ReloadOnChange && _client is { } client)
        {
            var round = _round.Token;
            _ = Task.Run(() => FollowAsync(client, options, round), CancellationToken.None);
        }
    }

    /// <summary>Applies changes until the program ends. If the server refuses the watch, it retries, because the permission may be granted again.</summary>
    private async Task FollowAsync(KvClient client, KvWatchOptions options, CancellationToken round)
    {
        while (!round.IsCancellationRequested)
        {
            try
            {
                await foreach (var batch in client.WatchBatchesAsync(_range, options, round).ConfigureAwait(false))
                {
                    lock (_turn)
                    {
                        if (round.IsCancellationRequested)
                        {
                            return;                              // another cluster's settings have replaced these
                        }

                        Data = _stored.Apply(batch, batch.IsReset, Data);
                    }

                    Tell();
                }
            }
            catch (Exception) when (round.IsCancellationRequested)
            {
                return;                                          // this watch was cancelled; its client is closed too
            }
            catch (Exception failure)                            // catch all: the program keeps its current settings
            {
                source.Logger?.ConfigurationFailed(failure, source.Prefix);
                options = new KvWatchOptions { IncludeExisting = true };
            }

            await Task.Delay(_pause, round).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Notifies the listeners. A listener that fails does not block later changes for the others.</summary>
    private void Tell()
    {
        try
        {
            OnReload();
        }
        catch (Exception failure)
        {
            source.Logger?.SettingsRefused(failure, source.Prefix);
        }
    }
}
