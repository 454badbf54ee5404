using Kv.Actors.Metrics;
using Kv.Actors.Node;
using Kv.Gateway.Audit;
using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;

namespace Kv.Gateway;

/// <summary>The services that all protocols of a member share. Those that need the node are created on first use.</summary>
internal sealed class ProtocolContext : IDisposable
{
    private readonly Lazy<RequestAuthorizer> _authorizer;
    private readonly Lazy<PasswordHasher> _passwords;

    /// <exception cref="IOException">The audit log cannot be opened.</exception>
    public ProtocolContext(KvServerOptions options, Func<KvNode> node, NodeMetrics metrics, ILoggerFactory logs, ILogger log, CancellationToken stopping)
    {
        (Options, Node, Metrics, Logs, Log, Stopping) = (options, node, metrics, logs, log, stopping);
        _authorizer = new(() => new RequestAuthorizer(node(), Clock));
        _passwords = new(() => new PasswordHasher(node().Settings.Auth.BcryptCost));
        Access = new HttpAccess(options.Cors, options.HostWhitelist);
        Memory = new ResponseMemory(() => node().Settings.MaxResponseBytes);
        Audit = options.Audit is { } audit ? AuditLog.Open(audit, metrics, log) : null;
    }

    public KvServerOptions Options { get; }

    /// <summary>Returns the node. It throws until the node has started.</summary>
    public Func<KvNode> Node { get; }

    public NodeMetrics Metrics { get; }

    /// <summary>Creates loggers for services and libraries.</summary>
    public ILoggerFactory Logs { get; }

    /// <summary>The gateway's own logger.</summary>
    public ILogger Log { get; }

    public TimeProvider Clock { get; } = TimeProvider.System;

    /// <summary>Cancelled before the listeners close, so that open streams do not delay the shutdown.</summary>
    public CancellationToken Stopping { get; }

    /// <summary>Authenticates callers. The first use reads the keys for tokens, and throws if they are invalid.</summary>
    public RequestAuthorizer Authorizer => _authorizer.Value;

    /// <summary>Hashes and verifies passwords.</summary>
    public PasswordHasher Passwords => _passwords.Value;

    /// <summary>Enforces <c>--cors</c> and <c>--host-whitelist</c> on the client port.</summary>
    public HttpAccess Access { get; }

    /// <summary>Counts the bytes of responses that clients have not read yet.</summary>
    public ResponseMemory Memory { get; }

    /// <summary>The audit log; null when it is off. It is opened at once, so that a member cannot start without it.</summary>
    public AuditLog? Audit { get; }

    /// <summary>Wraps an HTTP handler so that the changes it makes are written to the audit log, if there is one.</summary>
    public RequestDelegate Audited(RequestDelegate handler) => Audit is null ? handler : AuditTrail.Around(handler, Audit, Clock);

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_passwords.IsValueCreated)
        {
            _passwords.Value.Dispose();
        }

        Audit?.Dispose();
    }
}
