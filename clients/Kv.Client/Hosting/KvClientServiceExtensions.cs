using System.Diagnostics.CodeAnalysis;
using Kv.Client;
using Kv.Client.Discovery;
using Kv.Client.Hosting;
using Kv.Client.Locks;
using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds clients to a service collection.</summary>
public static class KvClientServiceExtensions
{
    private const string ServicePrefix = "services/";

    /// <summary>
    /// Adds a <see cref="KvClient"/> with the settings of the configuration's section <c>Kv:Client</c>, then those of <paramref name="configure"/>.
    /// </summary>
    /// <remarks>If they have no endpoints, the connection string <c>kv</c> is used, which Aspire sets.</remarks>
    /// <example><code>
    /// builder.Services.AddKvClient(options => options.Endpoints = ["http://localhost:2379"]);
    /// builder.Services.AddHealthChecks().AddKv();
    /// </code></example>
    public static IServiceCollection AddKvClient(this IServiceCollection services, Action<KvClientOptions>? configure = null)
    {
        AddOptions(services, Options.Options.DefaultName, KvClientOptions.Section, configure);
        return services.AddSingleton(static services => Create(services, Options.Options.DefaultName));
    }

    /// <summary>
    /// Adds one of several clients as a keyed service, with the settings of <c>Kv:Client:NAME</c> or the connection string NAME, then
    /// those of <paramref name="configure"/>.
    /// </summary>
    /// <example><code>
    /// builder.Services.AddKeyedKvClient("east", options => options.Endpoints = ["http://10.1.0.1:2379"]);
    /// builder.Services.AddKeyedKvClient("west", options => options.Endpoints = ["http://10.2.0.1:2379"]);
    ///
    /// class Report([FromKeyedServices("east")] KvClient east, [FromKeyedServices("west")] KvClient west);
    /// </code></example>
    public static IServiceCollection AddKeyedKvClient(this IServiceCollection services, string name, Action<KvClientOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        AddOptions(services, name, $"{KvClientOptions.Section}:{name}", configure);
        return services.AddKeyedSingleton(name, (services, _) => Create(services, name));
    }

    /// <summary>Adds a check that the cluster of the <see cref="KvClient"/> answers and has a leader.</summary>
    /// <param name="builder">The health checks.</param>
    /// <param name="name">Name of the check.</param>
    /// <param name="clientName">Name of a client of <see cref="AddKeyedKvClient"/>; null for the one of <see cref="AddKvClient"/>.</param>
    /// <param name="failureStatus">The status to report on failure; null for unhealthy.</param>
    /// <param name="tags">Tags for filtering health checks.</param>
    public static IHealthChecksBuilder AddKv(
        this IHealthChecksBuilder builder, string name = "kv", string? clientName = null, HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new HealthCheckRegistration(
            name, services => new KvHealthCheck(() => Find(services, clientName)), failureStatus, tags));
    }

    /// <summary>Adds locks, also for the interfaces of DistributedLock.</summary>
    /// <example><code>
    /// builder.Services.AddKvClient().AddKvLocks();
    ///
    /// class Deployment(KvLockProvider locks);                  // or DistributedLock's IDistributedLockProvider
    /// </code></example>
    public static IServiceCollection AddKvLocks(this IServiceCollection services) => services
        .AddSingleton(static services => new KvLockProvider(services.GetRequiredService<KvClient>()))
        .AddSingleton<IDistributedLockProvider>(static services => services.GetRequiredService<KvLockProvider>())
        .AddSingleton<IDistributedReaderWriterLockProvider>(static services => services.GetRequiredService<KvLockProvider>())
        .AddSingleton<IDistributedSemaphoreProvider>(static services => services.GetRequiredService<KvLockProvider>());

    /// <summary>Adds locks of one of several clusters as keyed services. The first ones added are also available without a key.</summary>
    /// <param name="services">The services, with <see cref="AddKeyedKvClient"/>.</param>
    /// <param name="clientName">Name of the client.</param>
    /// <example><code>
    /// builder.Services.AddKeyedKvClient("east").AddKvLocks("east");
    ///
    /// class Deployment([FromKeyedServices("east")] KvLockProvider locks);
    /// </code></example>
    public static IServiceCollection AddKvLocks(this IServiceCollection services, string clientName)
    {
        ArgumentException.ThrowIfNullOrEmpty(clientName);
        services.AddKeyedSingleton(clientName, (services, _) => new KvLockProvider(Find(services, clientName)))
            .AddKeyedSingleton<IDistributedLockProvider>(clientName, (services, _) => Locks(services))
            .AddKeyedSingleton<IDistributedReaderWriterLockProvider>(clientName, (services, _) => Locks(services))
            .AddKeyedSingleton<IDistributedSemaphoreProvider>(clientName, (services, _) => Locks(services));
        services.TryAddSingleton(Locks);
        services.TryAddSingleton<IDistributedLockProvider>(Locks);
        services.TryAddSingleton<IDistributedReaderWriterLockProvider>(Locks);
        services.TryAddSingleton<IDistributedSemaphoreProvider>(Locks);
        return services;

        KvLockProvider Locks(IServiceProvider services) => services.GetRequiredKeyedService<KvLockProvider>(clientName);
    }

    /// <summary>Adds work that runs in only one process at a time.</summary>
    /// <remarks>
    /// When it returns or throws, this process becomes a candidate again after 1 s, 2 s, 4 s … up to a minute, and after 1 s once it
    /// has led for more than a minute.
    /// </remarks>
    /// <typeparam name="T">The work. One instance is created, with services of the container.</typeparam>
    /// <param name="services">The services, with <see cref="AddKvClient"/>.</param>
    /// <param name="name">Name of the election.</param>
    /// <param name="ttl">Time until another process takes over from a crashed leader; 10 s if not given.</param>
    public static IServiceCollection AddLeaderElected<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this IServiceCollection services, string name, TimeSpan? ttl = null)
        where T : class, IKvLeaderElected => AddElection<T>(services, name, null, ttl);

    /// <summary>Adds work that runs in only one process at a time, elected through one of several clusters.</summary>
    /// <typeparam name="T">The work. One instance is created, with services of the container.</typeparam>
    /// <param name="services">The services, with <see cref="AddKeyedKvClient"/>.</param>
    /// <param name="name">Name of the election.</param>
    /// <param name="clientName">Name of the client.</param>
    /// <param name="ttl">Time until another process takes over from a crashed leader; 10 s if not given.</param>
    public static IServiceCollection AddLeaderElected<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this IServiceCollection services, string name, string clientName, TimeSpan? ttl = null)
        where T : class, IKvLeaderElected
    {
        ArgumentException.ThrowIfNullOrEmpty(clientName);
        return AddElection<T>(services, name, clientName, ttl);
    }

    /// <summary>
    /// Lets <c>AddServiceDiscovery</c> find the instances that <see cref="AddKvRegistration(IServiceCollection, string, string, string, TimeSpan?)"/>
    /// registers, so that <c>http://orders</c> works in any HttpClient.
    /// </summary>
    /// <param name="services">The services, with <see cref="AddKvClient"/>.</param>
    /// <param name="prefix">Prefix of the keys, which continue with the service's name, a slash and the instance.</param>
    /// <example><code>
    /// builder.Services.AddServiceDiscovery().AddKvEndpoints();
    /// builder.Services.ConfigureHttpClientDefaults(http => http.AddServiceDiscovery());
    /// </code></example>
    public static IServiceCollection AddKvEndpoints(this IServiceCollection services, string prefix = ServicePrefix) =>
        services.AddSingleton<IServiceEndpointProviderFactory>(services => new KvEndpointProviderFactory(services.GetRequiredService<KvClient>(), prefix));

    /// <summary>Lets <c>AddServiceDiscovery</c> find the instances that are registered in one of several clusters.</summary>
    /// <param name="services">The services, with <see cref="AddKeyedKvClient"/>.</param>
    /// <param name="clientName">Name of the client.</param>
    /// <param name="prefix">Prefix of the keys, which continue with the service's name, a slash and the instance.</param>
    /// <example><code>
    /// builder.Services.AddKeyedKvClient("east").AddKvEndpoints(clientName: "east");
    /// </code></example>
    public static IServiceCollection AddKvEndpoints(this IServiceCollection services, string clientName, string prefix = ServicePrefix)
    {
        ArgumentException.ThrowIfNullOrEmpty(clientName);
        return services.AddSingleton<IServiceEndpointProviderFactory>(services => new KvEndpointProviderFactory(Find(services, clientName), prefix));
    }

    /// <summary>Registers this process as an instance of a service, from the application's start until it begins to stop.</summary>
    /// <remarks>
    /// The host keeps serving for a second after the instance is removed from the list, so that callers can switch to another one.
    /// <see cref="KvRegistrationOptions"/> has more settings.
    /// </remarks>
    /// <param name="services">The services, with <see cref="AddKvClient"/>.</param>
    /// <param name="name">The service's name.</param>
    /// <param name="address">
    /// Address of this instance: <c>http://10.0.0.1:8080</c>, or <c>host:port</c>. For <c>+</c>, <c>*</c>, <c>0.0.0.0</c> and <c>[::]</c>, as
    /// <c>ASPNETCORE_URLS</c> has them in containers, the machine's own address is registered.
    /// </param>
    /// <param name="prefix">Prefix of the keys.</param>
    /// <param name="ttl">Time until the instance of a crashed process is removed from the list; 10 s if not given.</param>
    /// <example><code>
    /// builder.Services.AddKvClient().AddKvRegistration("orders", "http://10.0.0.1:8080");
    /// </code></example>
    public static IServiceCollection AddKvRegistration(
        this IServiceCollection services, string name, string address, string prefix = ServicePrefix, TimeSpan? ttl = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(address);
        return services.AddKvRegistration(name, options => (options.Address, options.Prefix, options.Ttl) = (address, prefix, ttl ?? options.Ttl));
    }

    /// <summary>Registers this process as an instance of a service, with more settings.</summary>
    /// <param name="services">The services, with a client.</param>
    /// <param name="name">The service's name.</param>
    /// <param name="configure">Must at least set the address.</param>
    /// <exception cref="ArgumentException">There is no address.</exception>
    public static IServiceCollection AddKvRegistration(this IServiceCollection services, string name, Action<KvRegistrationOptions> configure)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(configure);
        var options = new KvRegistrationOptions();
        configure(options);
        if (string.IsNullOrWhiteSpace(options.Address) && options.FindAddress is null)
        {
            throw new ArgumentException(
                $"The instance of {name} has no address: set {nameof(options.Address)} or {nameof(options.FindAddress)}.", nameof(configure));
        }

        return services.AddSingleton<IHostedService>(services => new InstanceRegistration(
            Find(services, options.ClientName), name, options,
            () => PublishedAddress.Of(options.FindAddress?.Invoke(services) ?? options.Address!, PublishedAddress.FindOwn),
            services.GetService<IHostApplicationLifetime>(), services.GetService<TimeProvider>() ?? TimeProvider.System,
            services.GetRequiredService<ILogger<KvClient>>()));
    }

    private static IServiceCollection AddElection<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        IServiceCollection services, string name, string? clientName, TimeSpan? ttl)
        where T : class, IKvLeaderElected
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return services.AddSingleton<T>().AddSingleton<IHostedService>(services => new LeaderElectedService(
            name, Find(services, clientName), services.GetRequiredService<T>(), ttl ?? TimeSpan.FromSeconds(10),
            services.GetService<TimeProvider>() ?? TimeProvider.System, services.GetRequiredService<ILogger<KvClient>>()));
    }

    private static void AddOptions(IServiceCollection services, string name, string section, Action<KvClientOptions>? configure)
    {
        var options = services.AddOptions<KvClientOptions>(name).Configure<IServiceProvider>((options, services) =>
        {
            if (services.GetService<IConfiguration>() is { } configuration)
            {
                options.Read(configuration, section, name.Length == 0 ? "kv" : name);
            }
        });
        if (configure is not null)
        {
            options.Configure(configure);
        }

        services.AddSingleton<IOptionsChangeTokenSource<KvClientOptions>>(services =>
            new ConfigurationChangeTokenSource<KvClientOptions>(name, services.GetService<IConfiguration>() ?? new ConfigurationBuilder().Build()));
    }

    private static KvClient Find(IServiceProvider services, string? clientName) =>
        clientName is null ? services.GetRequiredService<KvClient>() : services.GetRequiredKeyedService<KvClient>(clientName);

    /// <summary>Creates a client that applies changed options, such as a new password in the settings file.</summary>
    private static KvClient Create(IServiceProvider services, string name)
    {
        var options = services.GetRequiredService<IOptionsMonitor<KvClientOptions>>();
        var log = services.GetService<ILogger<KvClient>>();
        var used = options.Get(name);
        var client = new KvClient(used, log, services.GetService<TimeProvider>());
        options.OnChange((changed, changedName) =>
        {
            if ((changedName ?? "") != name || changed.IsSameAs(used))
            {
                return;                                          // an application setting has changed, but none of this client's
            }

            var label = name.Length == 0 ? "(default)" : name;
            try
            {
                client.Use(changed);
                used = changed;
                log?.OptionsTaken(label);
            }
            catch (Exception unusable) when (unusable is ArgumentException or IOException or System.Security.Cryptography.CryptographicException)
            {
                log?.OptionsRefused(label, unusable.Message);
            }
        });
        return client;
    }
}
