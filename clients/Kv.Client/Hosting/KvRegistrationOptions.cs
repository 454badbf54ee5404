using Microsoft.Extensions.DependencyInjection;

namespace Kv.Client.Hosting;

/// <summary>Settings of <see cref="KvClientServiceExtensions.AddKvRegistration(IServiceCollection, string, Action{KvRegistrationOptions})"/>.</summary>
/// <example><code>
/// builder.Services.AddKvClient().AddKvRegistration("orders", registration =>
/// {
///     registration.Address = "http://10.0.0.1:8080";
///     registration.Prefix = "shop/services/";
///     registration.Ttl = TimeSpan.FromSeconds(5);
///     registration.DrainTime = TimeSpan.FromSeconds(3);        // longer, for callers that poll the list
/// });
///
/// // With a keyed client, and the address from the application's settings:
/// builder.Services.AddKeyedKvClient("east");
/// builder.Services.AddKvRegistration("orders", registration =>
/// {
///     registration.ClientName = "east";
///     registration.FindAddress = services => services.GetRequiredService&lt;IConfiguration>()["Shop:Address"]!;
/// });
/// </code></example>
public sealed class KvRegistrationOptions
{
    /// <summary>The address at which others can call this instance: <c>http://10.0.0.1:8080</c>, or <c>host:port</c>.</summary>
    /// <remarks>
    /// If the host stands for all addresses of the machine (<c>+</c>, <c>*</c>, <c>0.0.0.0</c>, <c>[::]</c>), the machine's own address is registered. If
    /// there are several URLs, separated by semicolons, the first one is used.
    /// </remarks>
    public string? Address { get; set; }

    /// <summary>Returns <see cref="Address"/>. It is called after the application has started, when the ports of its server are known.</summary>
    public Func<IServiceProvider, string>? FindAddress { get; set; }

    /// <summary>Prefix of the keys, which continue with the service's name, a slash and the instance.</summary>
    public string Prefix { get; set; } = "services/";

    /// <summary>Time until the instance of a crashed process is removed from the list.</summary>
    public TimeSpan Ttl { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Time for which a stopping host still serves after the instance is removed from the list, so that callers can switch before the port closes.
    /// </summary>
    public TimeSpan DrainTime { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Name of a client of <see cref="KvClientServiceExtensions.AddKeyedKvClient"/>; null for the one of <see cref="KvClientServiceExtensions.AddKvClient"/>.
    /// </summary>
    public string? ClientName { get; set; }
}
